package diagnosis

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/readiness"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/text/console"
)

const (
	loginRefused Code = "login-refused"
	// NotSelfTested is the code for a node of which it is unknown whether it could serve. It is only a notice, because
	// each start is followed by it.
	NotSelfTested Code = "not-self-tested"

	readinessCheck = "next primary"
)

// readinessConditions concern what shows only after the next promotion or restart, because a standby that streams needs
// none of it.
var readinessConditions = []Condition{
	{Code: loginRefused, Check: "replication", Level: LevelError, Shown: InStatus | InCheck, Blocks: BlocksService,
		Meaning: "A node would be unable to log in as a standby after a switchover, a failover or a restart",
		Remedy:  "Correct the password, role, certificate or `pg_hba.conf`, as `pgsqlms status` says",
		Find:    refusedLogins},
	{Code: "locale-missing", Check: readinessCheck, Level: LevelError, Shown: InStatus | InCheck, Blocks: BlocksService,
		Meaning: "The node lacks a database's locale, so clients cannot connect to that database there",
		Remedy:  "Install the locale; if this persists, `pgsqlms restart NODE`",
		OfNode:  missingLocales},
	{Code: "library-missing", Check: readinessCheck, Level: LevelError, Shown: InStatus | InCheck,
		Blocks:  BlocksService,
		Meaning: "The node lacks a library that a database or a role uses",
		Remedy:  "Install its package",
		OfNode:  missingLibraries},
	{Code: "libraries-differ", Check: readinessCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Blocks: WarnsSwitchover,
		Meaning: "The node lacks a library that another node has. The first ten databases do not use the library, " +
			"but the other databases were not checked",
		Remedy: "Install the same packages on all nodes",
		OfNode: differentLibraries},
	{Code: "nodes-differ-in-sort-order", Check: NodesCheck, Level: LevelWarning, Shown: InStatus | InCheck | InAlerts,
		Blocks:  WarnsSwitchover,
		Meaning: "Collation versions differ, so a promotion can corrupt indexes on text",
		Remedy:  "Run the same system release on all nodes. Until then, `REINDEX` after each change of the primary",
		Find: func(d *Diagnosis) []Case {
			return append(sortOrders(d, readiness.Libc, "the C library"), sortOrders(d, readiness.ICU, "ICU")...)
		}},
	{Code: NotSelfTested, Check: readinessCheck, Level: LevelWarning, Shown: InStatus, Blocks: WarnsSwitchover,
		Meaning: "The node's agent has not reported on disk space, libraries and logins. The instance has just " +
			"started, or the node runs PAF",
		Remedy: "`pgsqlms check` on that node",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			_, err := d.Readiness.Published.Get()
			tested := v.Here || d.SelfTestOf(v.Name).Libraries != nil
			return ReportIf(err == nil && !tested && v.serves() && v.instance.Managed,
				"its agent has not reported the node's disk space, libraries and logins: it was just started, or "+
					"the node runs PAF",
				"a report", "pgsqlms check, on "+v.Name)
		}},
	{Code: "readiness-unknown", Check: readinessCheck, Level: LevelUnknown, Shown: InStatus | InCheck,
		Blocks:  BlocksSwitchover | BlocksService,
		Meaning: "The reports on disk space, libraries and logins could not be read",
		Remedy:  askAgain,
		Find: func(d *Diagnosis) []Case {
			return slices.Concat(
				Unanswered("the disk space, libraries and logins of the other nodes", d.Readiness.Published.Failure(),
					LookAtAttributes),
				Unanswered("the disk space, libraries and logins of this node", d.Readiness.OwnErr, askLonger))
		}},
	{Code: "libraries-unknown", Check: readinessCheck, Level: LevelUnknown, Shown: InStatus | InCheck,
		Blocks:  BlocksService,
		Meaning: "The node lacks a library, and it is not known whether a database uses it",
		Remedy:  "Install the primary's packages, or raise `--query-timeout`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			lacking := d.LibrariesLacking(v.Name)
			if len(lacking) == 0 {
				return nil
			}
			return Unanswered("whether a database uses a library that it lacks ("+strings.Join(lacking, ", ")+")",
				d.Readiness.Needs.Failure(),
				"install the same packages on "+v.Name+" as on "+d.NodeWithLibrary(lacking[0])+"; or "+askLonger)
		}},
	{Code: LoginUnanswered, Check: readinessCheck, Level: LevelWarning, Shown: InStatus, Blocks: WarnsSwitchover,
		Meaning: "The node did not answer a standby's test login, or had no free WAL sender",
		Remedy:  "`pgsqlms check` on that standby",
		OfNode:  unansweredLogins},
	{Code: "locales-unknown", Check: readinessCheck, Level: LevelUnknown, Shown: InStatus | InCheck,
		Blocks:  BlocksService,
		Meaning: "It is not known whether the node has the databases' locales",
		Remedy:  "Raise `--query-timeout`",
		OfNode: func(d *Diagnosis, v *Node) []Case {
			return Unanswered("whether it has the locales of the databases",
				d.Readiness.Locales[v.Name].Failure(), askLonger)
		}},
}

const askLonger = "run the command again, with a longer --query-timeout"

// serves reports whether the node runs the primary, or a standby that streams.
func (v *Node) serves() bool {
	return v.present && (v.State == StateRunning || v.State == StateStreaming || v.State == StateCatchingUp)
}

// RefusedLogin is a refusal, with the nodes that get it.
type RefusedLogin struct {
	remote.LoginRefusal
	at   string // the node that refuses; empty for all
	From []string
}

// refusedLogins reports the nodes that could not log in as a standby again. One that does not stream now is reported as
// that.
func refusedLogins(d *Diagnosis) (found []Case) {
	for _, r := range groupedRefusals(d) {
		where := "there as a standby"
		if r.at == "" {
			where = "as a standby after a switchover, a failover or a restart"
		}
		one := Report(strings.Join(r.From, ", ")+" would be unable to log in "+where+": "+r.Message,
			"a login at each node that can be promoted", d.LoginToDo(r))[0]
		if one.About = r.at; r.at == "" || r.at == d.Primary { // no standby could be restarted either
			one.Blocks = BlocksSwitchover
		}
		for _, from := range r.From {
			one.cuts = append(one.cuts, stream{from, r.at})
		}
		found = append(found, one)
	}
	return found
}

// groupedRefusals returns the refusals, one for each cause and node that refuses.
func groupedRefusals(d *Diagnosis) (all []RefusedLogin) {
	for _, from := range d.Nodes {
		for _, at := range d.Nodes {
			r := RefusedLogin{LoginRefusal: refusalOf(d, &from, &at), From: []string{from.Name}}
			if !r.Cause.OfAllNodes() {
				r.at = at.Name
			}
			switch n := slices.IndexFunc(all, func(known RefusedLogin) bool {
				return known.at == r.at && known.Cause == r.Cause
			}); {
			case r.Cause == "", r.Cause == remote.LoginUnanswered:
			case n < 0:
				all = append(all, r)
			default:
				all[n].From = slices.Compact(append(all[n].From, from.Name))
			}
		}
	}
	return all
}

// testedWithin is how old a published self-test can be, with the longest usual interval of the monitors.
const testedWithin = time.Minute

// LoginUnanswered is the code of unansweredLogins.
const LoginUnanswered Code = "login-unanswered"

// unansweredLogins reports the nodes that got no answer from an instance, although that was up.
func unansweredLogins(d *Diagnosis, at *Node) (found []Case) {
	age, _ := startedAgo(d, at)
	for _, from := range d.Nodes {
		if age > testedWithin && refusalOf(d, &from, at).Cause == remote.LoginUnanswered {
			one := Report("it has not answered the last login of "+from.Name+" as a standby, or had no free WAL sender",
				"an answer", "pgsqlms check, on "+from.Name)[0]
			one.cuts = []stream{{from.Name, at.Name}}
			found = append(found, one)
		}
	}
	return found
}

// refusalOf returns why one node could not follow another, if it may have to.
func refusalOf(d *Diagnosis, from, at *Node) remote.LoginRefusal {
	toldByCheck := from.Here && d.Details.Replication[at.Name].Err != nil
	if d.IsStandbySite() || toldByCheck || from.isDisconnected() || !at.runs || !at.Description.MayBePrimary {
		return remote.LoginRefusal{}
	}
	return d.SelfTestOf(from.Name).Refusals[at.Name]
}

// isDisconnected reports whether the instance is known not to serve. A refused login keeps a command from knowing the
// other nodes' state.
func (v *Node) isDisconnected() bool { return !v.serves() && (v.State != StateUnknown || !v.runs) }

func (d *Diagnosis) LoginToDo(r RefusedLogin) string {
	switch r.Cause {
	case remote.LoginPassword:
		if r.Role == query.ReplicationRole {
			return "put the role's password, or a new one, into FILE; pgsqlms init --password-file FILE, on the " +
				"primary; pgsqlms join --password-file FILE, on each standby"
		}
		return "store the role's password in .pgpass or primary_conninfo, on " + strings.Join(r.From, ", ") +
			"; check its VALID UNTIL"
	case remote.LoginRole:
		return Psql(d.Resource, d.Primary, "alter role "+query.RoleInSQL(r.Role)+" login replication")
	case remote.LoginCertificate:
		return "check the certificate of " + r.at + ", and sslrootcert, sslcert and sslkey in primary_conninfo on " +
			strings.Join(r.From, ", ")
	}
	return "correct pg_hba.conf on " + r.at + "; then " + Psql(d.Resource, r.at, "select pg_reload_conf()")
}

func missingLocales(d *Diagnosis, v *Node) (found []Case) {
	l := d.SelfTestOf(v.Name).Locales
	for _, locale := range slices.Sorted(maps.Keys(l.Missing)) {
		found = append(found, Report(fmt.Sprintf("the locale %q is missing, so clients cannot open %s there", locale,
			databasesText(l.Missing[locale])),
			"the locales of all databases", "install that locale on "+v.Name+" (locale -a lists them); if this stays: "+
				RestartOn(v.Name))...)
	}
	return found
}

func missingLibraries(d *Diagnosis, v *Node) (found []Case) {
	needs, err := d.Readiness.Needs.Get()
	if err != nil { // see libraries-unknown
		return nil
	}
	for _, library := range d.LibrariesLacking(v.Name) {
		if databases := needs.Libraries[library]; len(databases) > 0 {
			found = append(found,
				Report(fmt.Sprintf("the library %q is missing, which is used in %s", library, databasesText(databases)),
					"the libraries that the databases use", "install its package on "+v.Name+", as on "+
						d.NodeWithLibrary(library))...)
		}
	}
	return found
}

// differentLibraries reports the libraries that a node lacks, and that only a database which was not searched could
// use.
func differentLibraries(d *Diagnosis, v *Node) []Case {
	needs, err := d.Readiness.Needs.Get()
	lacking := slices.DeleteFunc(d.LibrariesLacking(v.Name), func(library string) bool {
		return len(needs.Libraries[library]) > 0
	})
	if err != nil || needs.Unsearched == 0 || len(lacking) == 0 {
		return nil
	}
	other := d.NodeWithLibrary(lacking[0])
	return Report(
		fmt.Sprintf("it lacks libraries that %s has (%s); whether one of %s uses them was not checked",
			other, strings.Join(lacking, ", "), console.Plural(needs.Unsearched, "further database")),
		"the same libraries on all nodes", "install the same packages on "+v.Name+" as on "+other)
}

// databasesText names the first of some databases. An empty name stands for a role's sessions.
func databasesText(names []string) string {
	switch {
	case names[0] == "":
		return "the sessions of a role"
	case len(names) > 1:
		return fmt.Sprintf("database %q and %s", names[0], console.Plural(len(names)-1, "other"))
	}
	return fmt.Sprintf("database %q", names[0])
}

// sortOrders reports nodes with different versions of collations that are in use. For a check that is an error.
func sortOrders(d *Diagnosis, provider readiness.Provider, name string) []Case {
	versions := d.CollationVersions(provider)
	needs, err := d.Readiness.Needs.Get()
	unseen := err == nil && !slices.Contains(needs.Providers, provider)
	if len(versions) < 2 || unseen && needs.Unsearched == 0 {
		return nil
	}
	all := WhoHasEach(slices.Sorted(maps.Keys(versions)), versions, "")
	found := Report("the collation versions of "+name+" differ, so a promotion can corrupt indexes on text: "+
		strings.Join(all, ", "),
		"the same on all nodes",
		"the same release of the operating system on all nodes; until then REINDEX after each failover")
	if unseen {
		found[0].Found += "; whether one of " + console.Plural(needs.Unsearched, "further database") +
			" uses them was not checked"
	} else if d.Details.Asked {
		found[0].Level = LevelError
	}
	return found
}
