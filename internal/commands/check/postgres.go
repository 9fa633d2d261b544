package check

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/required"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

func (j *checker) checkOn(node string) string { return "pgsqlms check, on " + node }

// compareVersions compares the versions of PostgreSQL, and of this program, on all nodes.
func (j *checker) compareVersions() {
	const check = "versions"
	var own string
	for _, node := range append([]string{j.Node}, j.others()...) {
		r := j.ReportOf(node)
		if r == nil {
			j.unknownOf("postgresql-version-unasked", check, node,
				"its version of PostgreSQL cannot be determined from here: it did not answer")
			continue
		}
		text, _, _ := strings.Cut(r.Version, " ")
		if own == "" {
			own = text
		}
		l := diagnosis.LevelWarning
		if datadir.Major(text) != datadir.Major(own) {
			l = diagnosis.LevelError
		}
		j.Verify("postgresql-versions", text == own, diagnosis.Finding{
			Check: check, Level: l, Node: node,
			Found:    "PostgreSQL " + text,
			Expected: own + " as elsewhere",
			ToDo:     "upgrade the standbys first, then switch over",
		})
		if major := datadir.Major(r.Version); major > datadir.NewestMajor {
			j.Warn("postgresql-too-new", check, node,
				"PostgreSQL "+text+", whose WAL files this version of pgsqlms cannot read with certainty: a stopped "+
					"node cannot vote, and a crashed primary is not restarted in place",
				fmt.Sprintf("PostgreSQL %d or older", datadir.NewestMajor), "upgrade pgsqlms")
		}
	}
	j.Pass(check, j.Node, "pgsqlms "+console.OrUnknown(j.Version, false))
	versions, err := j.Versions.Get()
	if maybe.Failure(err) != nil {
		j.unanswered("agent-version-unasked", check, "the other nodes' version of pgsqlms", err,
			diagnosis.LookAtAttributes)
		return
	}
	for _, node := range j.others() {
		version, told := versions[node]
		if !told {
			j.notAsked("agent-version-unasked", check, node,
				"its version of pgsqlms is not known: its monitor has not reported it", "pgsqlms --version, on "+node)
			continue
		}
		j.Verify("agent-versions", version == j.Version, diagnosis.Finding{
			Check: check, Level: diagnosis.LevelWarning, Node: node,
			Found:    "pgsqlms " + version,
			Expected: console.OrUnknown(j.Version, false) + " as here",
			ToDo:     "upgrade the other one",
		})
	}
}

// applicationNames checks the application names by which the primary identifies its standbys.
func (j *checker) applicationNames() {
	const check = "application_name"
	todo := "set application_name=" + j.Node + " in primary_conninfo, on " + j.Node
	switch {
	case pg.IsConninfoRefused(j.ConninfoErr): // another condition reports that
	case j.ConninfoErr != nil && !errors.Is(j.ConninfoErr, survey.ErrNoConninfo):
		j.Unknown("conninfo-unreadable", check, j.Node,
			"primary_conninfo cannot be read: "+console.FirstLine(j.ConninfoErr), "pgsqlms status")
	case j.ConninfoErr != nil:
		j.Fail("conninfo-missing", check, j.Node, console.FirstLine(j.ConninfoErr),
			"a primary_conninfo with application_name="+j.Node, todo)
	default:
		j.Verify("application-name", j.AppName == j.Node, diagnosis.Finding{
			Check: check, Level: diagnosis.LevelError, Node: j.Node,
			Found:    "application_name=" + console.OrUnset(j.AppName),
			Expected: "the node's own name, " + j.Node,
			ToDo:     todo,
		})
	}
	j.conninfoHosts()
	primary := j.ReportOf(j.Primary)
	if primary == nil {
		return
	}
	for _, row := range primary.Standbys {
		if row.State == "streaming" && !row.Logical &&
			!slices.Contains(append(j.DatabaseNodes(), j.Outsiders()...), row.ApplicationName) {
			j.Warn("standby-outside", check, "",
				"a standby has the application_name "+strconv.Quote(row.ApplicationName),
				"a node's name, unless that server is outside the cluster",
				"correct application_name in primary_conninfo, on that standby")
		}
	}
}

// conninfoHosts checks that primary_conninfo reaches the primary wherever it runs. One that names only some nodes fails
// after the next failover, and only a standby uses it.
func (j *checker) conninfoHosts() {
	if j.ConninfoErr != nil {
		return
	}
	var hosts, left []string // hosts has the node that each stands for, or ""
	for host := range strings.SplitSeq(j.Hosts, ",") {
		hosts = append(hosts, j.NodeAt(host))
	}
	for _, node := range j.others() {
		if !slices.Contains(hosts, node) && !j.staysStandby(node) {
			left = append(left, node)
		}
	}
	ofNodes := !slices.ContainsFunc(hosts, func(host string) bool { return !slices.Contains(j.NodeNames(), host) })
	const check = "primary_conninfo"
	switch {
	case ofNodes && len(left) > 0:
		j.Fail("conninfo-of-one-node", check, j.Node, "host="+j.Hosts+" does not lead to a primary on "+
			strings.Join(left, ", "), "an address that goes with the primary, or all other nodes with "+
			"target_session_attrs=primary or read-write",
			"host in primary_conninfo, on "+j.Node)
	case len(hosts) > 1 && !slices.Contains([]string{"read-write", "primary"}, j.Sessions):
		bad := diagnosis.LevelWarning // each host may be an address that moves with the primary
		if slices.ContainsFunc(hosts, func(host string) bool { return slices.Contains(j.NodeNames(), host) }) {
			bad = diagnosis.LevelError
		}
		j.Add("conninfo-leads-to-standbys", diagnosis.Finding{
			Check: check, Level: bad, Node: j.Node,
			Found: "host=" + j.Hosts + ", target_session_attrs=" + console.OrUnset(j.Sessions),
			Expected: "primary or read-write, unless each address goes with the primary: without it, a standby may " +
				"connect to another standby, and can then not be promoted",
			ToDo: "target_session_attrs=primary (read-write before PostgreSQL 14) in primary_conninfo, on " +
				j.Node,
		})
	case j.Local.OK() && j.Local.Report.InRecovery && errors.Is(j.ByAddress.Err, survey.ErrOtherCluster):
		j.Fail("conninfo-elsewhere", check, j.Node, "host="+j.Hosts+": "+console.FirstLine(j.ByAddress.Err),
			"the primary", "check where that address leads")
	default:
		j.conninfoThroughAddress(check)
	}
}

// conninfoThroughAddress warns of the virtual IP in primary_conninfo, unless the cluster was set up by hand.
func (j *checker) conninfoThroughAddress(check string) {
	if !j.CIB.NeedsJoin(j.Resource) ||
		!slices.Contains(j.CIB.Addresses(j.CIB.MandatoryFollowers(j.Resource)), j.Hosts) {
		return
	}
	j.Warn("conninfo-through-virtual-ip", check, j.Node,
		"host="+j.Hosts+" is the virtual IP, so commits stop while it is down", "the other nodes' names",
		j.joinAgain()+"; for a line outside the block of pgsqlms: docs/clients.md#a-list-of-hosts")
}

// selfTest checks that this node refuses a replication connection from itself. Otherwise a standby whose node still, or
// already, has the primary's address would stream from itself.
func (j *checker) selfTest() {
	const check = "replication"
	switch {
	case !j.SelfTried:
	case j.SelfErr == nil:
		j.Warn("replication-from-itself-accepted", check, j.Node, "a connection for replication from "+j.Node+
			" to itself is accepted",
			"refused: otherwise a standby may stream from itself once its node has the primary's address",
			`put first into pg_hba.conf: "host replication all `+j.Node+
				` reject", and the same of the virtual IP; then `+
				diagnosis.Psql(j.Resource, j.Node, "select pg_reload_conf()"))
	case query.IsAuth(j.SelfErr):
		j.Pass(check, j.Node, "a connection for replication from "+j.Node+" to itself is refused, as it should be")
	default:
		j.unanswered("replication-from-itself-unasked", check, "whether it accepts replication from itself", j.SelfErr,
			j.connectionToDo(j.Node, j.SelfErr))
	}
}

// replicationTests checks that this node could be a standby of each other node.
func (j *checker) replicationTests() {
	const check = "replication"
	local := j.ReportOf(j.Node)
	for _, node := range j.others() {
		test, tried := j.Replication[node]
		switch {
		case !tried:
			j.unknownOf("replication-untried", check, node,
				"not tried from here: it is not in the cluster, or nothing says how to connect")
		case test.Err != nil && !query.IsAuth(test.Err) && !j.runsOn(node):
			j.notAsked("replication-to-stopped", check, node, "not tried from here: PostgreSQL does not run there",
				j.checkOn(node))
		case test.Err != nil:
			j.Fail("replication-refused", check, node, "a connection for replication from "+
				console.OrUnknown(j.Node, false)+" fails: "+console.FirstLine(test.Err),
				"accepted: any node may become the primary", j.connectionToDo(node, test.Err))
		case local != nil && local.System != test.System:
			j.Fail("replication-elsewhere", check, node, "the server there has other data, with the system identifier "+
				test.System, local.System, "check where the name "+node+" leads")
		default:
			j.Pass(check, node, "a connection for replication from "+console.OrUnknown(j.Node, false)+" is accepted")
		}
	}
}

// runsOn reports whether an instance is expected to answer on a node: Pacemaker says that it runs there, or cannot be
// queried.
func (j *checker) runsOn(node string) bool {
	i, found := j.State.On(j.Resource.Name, node)
	return j.StateErr != nil || found && i.Role != crm.RoleStopped
}

// connectionToDo returns the remedy for a failed connection to node.
func (j *checker) connectionToDo(node string, err error) string {
	switch {
	case query.IsCertificate(err):
		return "the certificate of " + node +
			", which must be for the node's name, too; and sslrootcert, sslcert and sslkey in primary_conninfo here"
	case errors.Is(err, pg.ErrConninfo):
		return "correct primary_conninfo, on " + j.Node
	case j.SelfTestOf(j.Node).Refusals[node].Cause.OfAllNodes():
		return j.LoginToDo(diagnosis.RefusedLogin{
			LoginRefusal: j.SelfTestOf(j.Node).Refusals[node], From: []string{j.Node},
		})
	case query.IsAuth(err):
		return "pg_hba.conf on " + node + ", and the password here; then " +
			diagnosis.Psql(j.Resource, node, "select pg_reload_conf()")
	case query.IsRefused(err):
		return "correct listen_addresses in postgresql.conf, on " + node + ", and the port; then " +
			diagnosis.RestartOn(node)
	case query.IsTimeout(err):
		return "a firewall between the two; or PostgreSQL there hangs: pgsqlms status, on " + node
	}
	return "check where the name " + node + " leads, and pg_hba.conf there"
}

// settings checks the required and recommended settings of each instance.
func (j *checker) settings() {
	for _, node := range j.DatabaseNodes() {
		j.settingsOf(node)
	}
}

var levelOfNeed = map[required.Need]diagnosis.Level{
	required.ForReplication: diagnosis.LevelError, required.ForCommits: diagnosis.LevelError,
	required.Advised: diagnosis.LevelWarning,
}

func (j *checker) settingsOf(node string) {
	const check = "settings"
	c, answered := j.checkup(node)
	if !answered {
		j.notQueried(check, node, c.Err)
		return
	}
	before := len(j.Cases)
	must := func(name string, ok bool, bad diagnosis.Level, expected string) {
		if value, known := c.Settings[name]; known && !ok {
			j.Add(diagnosis.Code("setting-"+name), diagnosis.Finding{
				Check: check, Level: bad, Node: node,
				Found:    name + "=" + console.OrUnset(value),
				Expected: expected,
				ToDo:     j.settingToDo(node, name),
			})
		}
	}
	s := c.Settings
	mustAll := func(rows []required.Setting) {
		for _, row := range rows {
			must(row.Name, row.Accepts(s[row.Name]), levelOfNeed[row.Need], row.Expected)
		}
	}
	mustAll(required.OfServer)
	for _, ip := range j.CIB.Addresses(j.CIB.MandatoryFollowers(j.Resource)) {
		must("listen_addresses", !remote.ParseListened(s["listen_addresses"]).Lacks(ip), diagnosis.LevelError,
			"the virtual IP "+ip+" among them, which pgsqlms join adds to the list that init has written")
	}
	senders := len(j.DatabaseNodes())
	must("max_wal_senders", diagnosis.Number(s["max_wal_senders"]) >= senders, diagnosis.LevelError,
		fmt.Sprintf("%d or more: one for each standby, and one for pgsqlms", senders))
	must("wal_log_hints", s["wal_log_hints"] == "on" || s["data_checksums"] == "on", diagnosis.LevelWarning,
		"on, or data checksums: pg_rewind needs one of them")
	for _, name := range slices.Sorted(slices.Values(datadir.RecoveryTargets)) {
		must(name, s[name] == "", diagnosis.LevelError, "not set: a standby would stop there")
	}
	mustAll(required.OfRecovery)
	must("allow_alter_system", s["allow_alter_system"] == "on", j.needOfAlterSystem(),
		"on: otherwise "+settings.WithoutAlterSystem)
	j.archivingAndRights(check, node, c)
	j.notSmaller(check, node, s)
	if len(j.Cases) == before {
		j.Pass(check, node, "wal_level, hot_standby, fsync, max_wal_senders, recovery targets as they should be")
	}
	j.clock(node, c)
}

// needOfAlterSystem returns how bad a forbidden ALTER SYSTEM is. The agent uses it for the parameters sync and slots.
func (j *checker) needOfAlterSystem() diagnosis.Level {
	if p := survey.Parameters(j.Resource); p.Sync != "" || p.Slots {
		return diagnosis.LevelError
	}
	return diagnosis.LevelWarning
}

// archivingAndRights checks two things that a node reports with its settings: whether archiving works, and whether the
// querying role may see which standbys stream.
func (j *checker) archivingAndRights(check, node string, c survey.Checkup) {
	if c.Archiving != "" && !j.Has(diagnosis.ArchivingFails) {
		j.Warn("archive-fails", check, node, "archive_command has failed with "+c.Archiving+
			", and has not worked since", "an archive that works: all WAL since then is kept, until the disk is full",
			"read PostgreSQL's log on "+node)
	}
	if r := j.ReportOf(node); r != nil && r.UnprivilegedRole != "" {
		j.Warn("role-blind", check, node, "the role "+r.UnprivilegedRole+" may not see which standbys stream",
			"a role in pg_monitor: then status and switchover see the whole cluster from every node",
			diagnosis.GrantMonitor(j.Resource, j.Primary, r.UnprivilegedRole))
	}
}

// notQueried reports a node whose instance could not be queried. err is the reason, or nil if no attempt was made.
func (j *checker) notQueried(check, node string, err error) {
	why := "nothing says how to connect, or it does not run"
	if err != nil {
		why = console.FirstLine(err)
	}
	j.unknownOf("settings-unasked", check, node,
		"its settings, slots and clock cannot be asked for from here ("+why+")")
	if test, tried := j.Replication[node]; err != nil && tried && test.Err == nil {
		// It accepts this node's replication connection, so it is running.
		j.Warn("sql-refused", check, node, "it accepts replication from "+console.OrUnknown(j.Node, false)+
			", but no SQL: "+why,
			"both: pg_rewind needs SQL, and so do the commands on every node but the primary's",
			"pg_hba.conf on "+node+": the line for the database postgres in "+diagnosis.ManualSetup+"; then reload")
	}
}

// notSmaller checks the settings that must be at least as high on a standby as on the primary (PostgreSQL,
// "Administrator's Overview" of hot standby). Otherwise the standby stops replaying, or does not start.
func (j *checker) notSmaller(check, node string, s map[string]string) {
	primary := j.Primary
	p, answered := j.checkup(primary)
	if !answered || node == primary {
		return
	}
	for _, name := range []string{
		"max_connections", "max_locks_per_transaction", "max_prepared_transactions", "max_wal_senders",
		"max_worker_processes",
	} {
		value, known := s[name]
		least, there := p.Settings[name]
		if known && there && diagnosis.Number(value) < diagnosis.Number(least) {
			j.Fail(diagnosis.Code(name+"-below-primary"), check, node, name+"="+value,
				least+" or more, as "+primary+" has: a standby with less stops replaying, or does not start",
				j.settingToDo(node, name))
		}
	}
}

func (j *checker) clock(node string, c survey.Checkup) {
	if node == j.Node {
		return
	}
	off := c.Ahead.Abs()
	l := diagnosis.LevelWarning
	if off-c.Doubt > diagnosis.ClockError {
		l = diagnosis.LevelError
	}
	word := "ahead of"
	if c.Ahead < 0 {
		word = "behind"
	}
	found := fmt.Sprintf("its clock is %s %s this node's", console.Duration(off), word)
	if off-c.Doubt <= diagnosis.ClockWarning {
		found = "its clock agrees with this node's, within " + console.Duration(diagnosis.ClockWarning)
	}
	j.Verify("clock", off-c.Doubt <= diagnosis.ClockWarning, diagnosis.Finding{
		Check: "clock", Level: l, Node: node,
		Found:    found,
		Expected: "less than " + console.Duration(diagnosis.ClockWarning),
		ToDo:     "timedatectl; chronyc tracking",
	})
}

// synchronous checks synchronous_standby_names on every node that answered.
func (j *checker) synchronous() {
	const check = "synchronous"
	const name = "synchronous_standby_names"
	isKnown := survey.Parameters(j.Resource).Sync != metadata.SyncAuto || j.ReportOf(cmp.Or(j.Primary, j.Node)) != nil
	mode := j.Sync()
	if mode != "" && isKnown {
		j.managedList(check, name, mode)
		j.mayBeAlone(check, mode)
	}
	values := map[string][]string{}
	for _, node := range j.possiblePrimaries() {
		c, answered := j.checkup(node)
		if value := c.Settings[name]; answered && (j.HasUsersList(node) || mode == "" && value == "") {
			values[value] = append(values[value], node)
		}
	}
	if len(values) > 1 {
		all := diagnosis.WhoHasEach(slices.Sorted(maps.Keys(values)), values, "'")
		j.Warn("synchronous-differs", check, "", strings.Join(all, "; "),
			"the same everywhere: each primary uses its own",
			"set "+name+" in postgresql.conf on every node, undo any ALTER SYSTEM of it, then reload")
	}
	for _, value := range slices.Sorted(maps.Keys(values)) {
		j.synchronousNames(check, name+"='"+value+"'", value)
	}
}

// managedList checks the list that the agent keeps in the setting of this name.
func (j *checker) managedList(check, name, mode string) {
	switch configured := j.Resource.Params[metadata.SyncStandbys]; {
	case j.Has(diagnosis.ListFixed) || j.Has(diagnosis.BadSyncStandbys) || mode == metadata.SyncUnknown:
	case configured != "" && mode == metadata.SyncStrict:
		j.enoughStandbys(check, metadata.SyncStandbys+"='"+configured+"'", configured,
			"name more nodes or a smaller number in "+metadata.SyncStandbys+", or set "+metadata.Sync+"="+
				metadata.SyncPrefer)
	default:
		j.Pass(check, "", j.SyncText()+": the agent keeps "+name)
	}
}

// mayBeAlone checks what a primary needs in order to continue alone when its standbys are lost.
func (j *checker) mayBeAlone(check, mode string) {
	if mode != metadata.SyncPrefer {
		return
	}
	if !j.CIB.Fencing() {
		j.Warn("alone-without-fencing", check, "", "fencing is off, and "+j.SyncText(),
			"fencing: without it the primary never runs without a synchronous standby, and commits wait for a lost "+
				"standby", diagnosis.FencingPage)
	}
	if q, err := j.Quorum.Get(); err == nil && j.HasTwoNodes() && !q.Has(crm.FlagWaitForAll) {
		j.Warn("alone-without-wait-for-all", check, "", "two nodes, flags "+console.OrNone(q.Flags)+", and "+
			j.SyncText(),
			"wait_for_all: without it the primary never runs without a synchronous standby, as the other node could "+
				"be promoted without its commits",
			"wait_for_all: 1 in the quorum section of corosync.conf, on both nodes, then corosync-cfgtool -R")
	}
}

func (j *checker) synchronousNames(check, text, value string) {
	todo := "synchronous_standby_names = 'ANY 1 (" + strings.Join(quoted(j.nodesToList()), ", ") +
		")' in postgresql.conf on every node; undo any ALTER SYSTEM of it; then on each " +
		diagnosis.Psql(j.Resource, "", "select pg_reload_conf()")
	names, err := election.ParseSynchronousStandbyNames(value)
	switch {
	case err != nil:
		j.Fail("synchronous-unreadable", check, "", text+": "+console.FirstLine(err), "a list of nodes", todo)
		return
	case names.Need == 0:
		j.Pass(check, "", "off: a failover may lose the last commits")
		return
	}
	strangers := diagnosis.NonNodeNames(names.Names, append(j.DatabaseNodes(), j.Outsiders()...))
	const nodesOnly = "nodes of the cluster by name: only these can vote before a promotion"
	switch {
	case slices.Contains(names.Names, "*"):
		j.Warn("synchronous-anybody", check, "", text, nodesOnly, todo)
	case len(strangers) > 0:
		j.Warn("synchronous-stranger", check, "", text+": "+strings.Join(strangers, ", ")+" is no node", nodesOnly,
			j.DeclareOutsiders(strangers)+"; otherwise remove it from synchronous_standby_names")
	default:
		j.enoughStandbys(check, text, value, todo)
	}
}

// enoughStandbys checks that each node would have enough standbys to wait for as the primary. A primary does not wait
// for itself.
func (j *checker) enoughStandbys(check, text, value, todo string) {
	var none, all []string
	for _, node := range j.DatabaseNodes() {
		rule, err := election.RuleFor(value, node, j.DatabaseNodes(), nil)
		switch {
		case err != nil: // the caller has already parsed it
		case j.staysStandby(node):
		case len(rule.Of) < rule.Need:
			none = append(none, node)
		case len(rule.Of) == rule.Need:
			all = append(all, node)
		}
	}
	switch {
	case len(none) > 0:
		j.Fail("synchronous-too-many", check, "", text, "enough other nodes to wait for: once the primary is on "+
			strings.Join(none, ", ")+", nothing commits", todo)
	case len(all) > 0:
		j.Warn("synchronous-all", check, "", text, "fewer to wait for than there are standbys: with the primary on "+
			strings.Join(all, ", ")+", the loss of one stops all commits", todo+"; or add a node")
	default:
		j.Pass(check, "", text)
	}
}

// keywords are the reserved words of synchronous_standby_names.
var keywords = []string{"any", "first"}

// quoted quotes names as synchronous_standby_names requires.
func quoted(names []string) (all []string) {
	for _, name := range names {
		if !consistsOf(name, lowerLetters+strings.ToUpper(lowerLetters)) ||
			slices.Contains(keywords, strings.ToLower(name)) {
			name = `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
		}
		all = append(all, name)
	}
	return all
}

// restartSettings are those of the checked settings that take effect only at a server start.
var restartSettings = []string{
	"wal_level", "hot_standby", "max_wal_senders", "wal_log_hints", "max_connections", "max_locks_per_transaction",
	"max_prepared_transactions", "max_worker_processes", "port", "data_checksums", "listen_addresses",
}

// settingToDo returns the remedy for a setting: where to change it, and how to make it take effect. Without a node it
// applies to all.
func (j *checker) settingToDo(node, name string) string {
	text := "correct " + name + " in " + j.settingSource(node, name) + ", on " + cmp.Or(node, "each node") + "; then "
	if slices.Contains(restartSettings, name) || strings.HasPrefix(name, "recovery_target") {
		return text + diagnosis.RestartOn(node)
	}
	return text + diagnosis.Psql(j.Resource, node, "select pg_reload_conf()")
}

// settingSource returns where a setting's value comes from. A file other than postgresql.conf is named with its path,
// because a change in postgresql.conf may then have no effect.
func (j *checker) settingSource(node, name string) string {
	const usual = "postgresql.conf"
	place := j.Checkups[node].Places[name]
	switch {
	case place == "" || filepath.Base(place) == usual:
		return usual
	case strings.HasSuffix(place, ".auto.conf"):
		return place + " (alter system), which overrides postgresql.conf"
	case !filepath.IsAbs(place): // start_opts
		return place + " of " + j.Resource.Name
	}
	return place
}

// keptWAL compares the WAL that the primary retains for its standbys with their lag.
func (j *checker) keptWAL() {
	const check = "kept WAL"
	for _, node := range j.DatabaseNodes() {
		c, answered := j.checkup(node)
		if !answered {
			continue
		}
		j.slots(check, node, c)
		j.slotOf(check, node, c)
		if node == j.Primary {
			j.keptFor(check, node, c)
		}
	}
}

// slots checks one node's slots for those that are unused, have lost their WAL, or are about to. It skips slots that a
// standby synchronizes from the primary, which PostgreSQL manages itself.
func (j *checker) slots(check, node string, c survey.Checkup) {
	most := uint64(max(diagnosis.Number(c.Settings[query.SlotLimitSetting]), 0)) << 20
	for _, slot := range c.Slots {
		switch {
		case slot.Synced && node != j.Primary:
		case j.followsPrimary(node, slot):
		case j.IsManagedSlot(slot.Name) && !slot.Active && isFine(slot, node == j.Primary, most):
		case slot.Lost():
			j.lostSlot(check, node, slot)
		case !slot.Active && slot.Retained > 0 && !j.IsManagedSlot(slot.Name):
			expected, todo := j.unusedSlotAdvice(node, slot)
			j.Warn("slot-unused", check, node,
				fmt.Sprintf("slot %s is unused and keeps %s", slot.Name, console.Bytes(slot.Retained)), expected, todo)
		case most > 0 && slot.Retained > most/2:
			j.slotBehind(check, node, slot, most)
		}
	}
}

// followsPrimary reports whether the agent advances a slot as the primary tells it. Other checks report what holds
// back the primary's slot, or its archive.
func (j *checker) followsPrimary(node string, slot query.Slot) bool {
	return slot.Name == query.ArchiveSlot || j.IsPermanentSlot(slot.Name) && node != j.Primary
}

// slotBehind reports a slot that may soon lose the WAL that it retains.
func (j *checker) slotBehind(check, node string, slot query.Slot, most uint64) {
	level := diagnosis.LevelWarning
	if slot.Retained > most {
		level = diagnosis.LevelError
	}
	j.Add("slot-behind", diagnosis.Finding{
		Check: check, Level: level, Node: node,
		Found: fmt.Sprintf("slot %s is %s behind, %s=%s", slot.Name, console.Bytes(slot.Retained),
			query.SlotLimitSetting, console.Bytes(most)),
		Expected: "less than half of that: beyond it the slot is lost",
		ToDo: "find out what holds up its consumer; free some disk space, or raise " + query.SlotLimitSetting +
			" if you have set it",
	})
}

// isFine reports whether an unused slot that the agent manages needs no attention. On a standby the agent recreates a
// lost one.
func isFine(slot query.Slot, onPrimary bool, most uint64) bool {
	return slot.Lost() && !onPrimary || !slot.Lost() && slot.Retained <= most/2
}

// lostSlot reports an invalidated slot.
func (j *checker) lostSlot(check, node string, slot query.Slot) {
	switch {
	case slot.Logical:
		j.Fail("logical-slot-lost", check, node,
			fmt.Sprintf("logical slot %s is lost%s: its consumer has to start over", slot.Name,
				diagnosis.ReasonOfSlot(slot)), "a slot that its consumer can go on by",
			diagnosis.DropSlot(j.Resource, node, slot.Name))
	case slot.Active:
		j.lostInUse(check, node, slot)
	case j.IsPermanentSlot(slot.Name):
		j.Fail("slot-lost", check, node, fmt.Sprintf("slot %s is lost%s", slot.Name, diagnosis.ReasonOfSlot(slot)),
			"a slot that its receiver can stream by",
			"wait: the agent re-creates it; then take a new backup, because its receiver lacks WAL")
	case !slot.LostWAL():
		j.Fail("slot-invalid", check, node, fmt.Sprintf("slot %s is invalid%s", slot.Name,
			diagnosis.ReasonOfSlot(slot)), "a slot that a standby can stream by",
			diagnosis.RecreateSlot(j.Resource, node, slot.Name, "")+"; the standby then goes on automatically")
	default:
		j.Fail("slot-lost", check, node, fmt.Sprintf("slot %s has lost its WAL", slot.Name),
			"a slot that a standby can stream by",
			diagnosis.RecreateSlot(j.Resource, node, slot.Name, "")+"; then pgsqlms rejoin, on the standby")
	}
}

// unusedSlotAdvice returns the expectation and the remedy for an inactive slot. The slot of an absent standby should be
// dropped only if that standby never comes back.
func (j *checker) unusedSlotAdvice(node string, slot query.Slot) (expected, todo string) {
	if j.IsPermanentSlot(slot.Name) { // the agent would create it again, without the WAL that its receiver lacks
		return "a receiver: " + metadata.PermanentSlots + " names the slot", diagnosis.StartReceiver(j.Resource)
	}
	drop := diagnosis.DropSlot(j.Resource, node, slot.Name)
	var notQueried []string
	for _, other := range j.DatabaseNodes() {
		c, answered := j.checkup(other)
		switch {
		case other == node, slot.Logical: // no standby uses a logical slot
		case !answered:
			notQueried = append(notQueried, other)
		case c.Settings["primary_slot_name"] != slot.Name:
		case node == j.Primary:
			return other + " to stream by it",
				"find out why " + other + " does not: pgsqlms status; only if it never comes back, " + drop
		default: // it will be needed here after a failover
			return "a slot on a standby that keeps nothing: it fills the disk",
				diagnosis.RecreateSlot(j.Resource, node, slot.Name, "")
		}
	}
	if len(notQueried) > 0 {
		return "a slot in use: whether " + strings.Join(notQueried, " or ") + " uses it is not known",
			"bring these back; only if the slot is not needed any more, " + drop
	}
	return "no unused slot: it fills the disk", "only if the slot is not needed any more, " + drop
}

// slotOf checks that the slot from which a node streams exists on all other nodes: any of them may become the primary,
// and PostgreSQL creates none by itself.
func (j *checker) slotOf(check, node string, c survey.Checkup) {
	slot := c.Settings["primary_slot_name"]
	if slot == "" || j.IsManagedSlot(slot) {
		return
	}
	for _, other := range j.DatabaseNodes() {
		there, answered := j.checkup(other)
		if other == node || !answered || hasSlot(there, slot) {
			continue
		}
		found, todo := "no slot", diagnosis.MakeSlots(j.Resource, other, "", slot)
		if slices.ContainsFunc(there.Slots, func(s query.Slot) bool { return s.Name == slot }) {
			found, todo = "a logical slot", "another primary_slot_name in postgresql.conf on "+node
		}
		j.Fail("slot-missing", check, other, fmt.Sprintf("%s %s, by which %s would stream from here", found, slot,
			node), "a physical slot, wherever the primary may run", todo)
	}
}

// hasSlot reports whether there is a physical slot of that name.
func hasSlot(c survey.Checkup, name string) bool {
	return slices.ContainsFunc(c.Slots, func(s query.Slot) bool { return s.Name == name && !s.Logical })
}

// bySlot reports whether a slot on the primary retains the WAL that a standby needs. If the standby could not be asked
// for its slot, any active one counts.
func (j *checker) bySlot(standby string, primary survey.Checkup) bool {
	if c, answered := j.checkup(standby); answered {
		slot := c.Settings["primary_slot_name"]
		return slot != "" && hasSlot(primary, slot)
	}
	return slices.ContainsFunc(primary.Slots, func(s query.Slot) bool { return s.Active && !s.Logical })
}

// hasRestoreCommand reports whether a node is known to have one. The agent's filter runs the command in the files.
func (j *checker) hasRestoreCommand(node string, c survey.Checkup) bool {
	if running := c.Settings[restored.Setting]; !restored.Hook.Is(running) {
		return running != ""
	}
	configuration, err := j.Configurations[node].Get()
	return err == nil && configuration.Settings[restored.Setting].Value != ""
}

func (j *checker) keptFor(check, primary string, c survey.Checkup) {
	kept := keptBytes(c.Settings)
	slots := 0
	for _, slot := range c.Slots {
		if slot.Active || j.IsManagedSlot(slot.Name) { // the agent advances such a slot until its standby uses it
			slots++
		}
	}
	how := fmt.Sprintf("%s kept for standbys that were away, %s in use", console.Bytes(kept),
		console.Plural(slots, "slot"))
	if kept == 0 && slots == 0 && !j.hasRestoreCommand(primary, c) {
		j.Warn("nothing-kept", check, primary, how+", no restore_command",
			"wal_keep_size, slots, or an archive: without any, a standby that was away must be re-cloned",
			"raise "+keepName(c.Settings)+" in postgresql.conf on every node, then reload")
		return
	}
	j.Pass(check, primary, how)
	if slots > 0 && c.Settings["max_slot_wal_keep_size"] == "-1" {
		j.Warn("slots-unbounded", check, primary, "slots, and max_slot_wal_keep_size=-1",
			"a bound: without one, a standby that stays away fills the disk",
			"set max_slot_wal_keep_size in postgresql.conf on every node, then reload")
	}
	for _, n := range j.Nodes {
		if n.Role != diagnosis.RoleStandby || n.LagBytes == nil || *n.LagBytes <= kept/2 || j.bySlot(n.Name, c) {
			continue
		}
		l := diagnosis.LevelWarning
		if *n.LagBytes > kept {
			l = diagnosis.LevelError
		}
		j.Add("lag-beyond-kept", diagnosis.Finding{
			Check: check, Level: l, Node: n.Name,
			Found:    console.Bytes(*n.LagBytes) + " behind, " + console.Bytes(kept) + " kept",
			Expected: "less than half of what is kept",
			ToDo:     "raise " + keepName(c.Settings) + " in postgresql.conf on every node, then reload",
		})
	}
}

// keepName returns the name of the setting that retains WAL without slots.
func keepName(s map[string]string) string {
	if _, old := s["wal_keep_segments"]; old {
		return "wal_keep_segments"
	}
	return "wal_keep_size"
}

// keptBytes returns in bytes how much WAL is retained without slots: wal_keep_size, which pg_settings has in MB, or
// before PostgreSQL 13 wal_keep_segments.
func keptBytes(s map[string]string) uint64 {
	if size, known := s["wal_keep_size"]; known {
		return uint64(max(diagnosis.Number(size), 0)) << 20
	}
	return uint64(max(diagnosis.Number(s["wal_keep_segments"]), 0)) * uint64(
		max(diagnosis.Number(s["wal_segment_size"]), 0))
}

// service checks that PostgreSQL does not start by itself at boot, where it could become a second primary.
func (j *checker) service() {
	const check = "service"
	const what, todo = "whether PostgreSQL's own service is disabled", "systemctl is-enabled postgresql"
	switch units, err := j.Units.Get(); {
	case errors.Is(err, ErrNoSystemd), errors.Is(err, survey.ErrNotAsked):
		j.notAsked("service-unasked", check, j.Node, what+" cannot be told: "+console.FirstLine(err), todo)
	case err != nil:
		j.unanswered("service-unasked", check, what, err, todo)
	default:
		enabled := EnabledAtBoot(units)
		for _, unit := range enabled {
			j.Fail("service-enabled", check, j.Node, unit+" is "+units[unit],
				"disabled: only Pacemaker starts PostgreSQL", "systemctl disable "+shell.Word(unit))
		}
		if len(enabled) == 0 {
			j.Pass(check, j.Node, "PostgreSQL's own service is not enabled")
		}
	}
	for _, node := range j.others() {
		j.notAsked("node-unasked", check, node, "its services can only be checked there", j.checkOn(node))
	}
}

// keptData warns of old data that a rejoin has kept: a copy is as large as the database.
func (j *checker) keptData() {
	all, err := j.OldData.Get()
	if j.SpaceErr == nil { // SpaceErr would have the same cause
		j.unanswered("old-data-unasked", diagnosis.SpaceCheck, "whether data from before a rejoin is kept", err,
			"check beside the data directory")
	}
	for _, kept := range all {
		what := "the data from before a rejoin"
		if kept.OnlyWAL {
			what = "the WAL that only this node had before a rejoin"
		}
		j.Warn("old-data", diagnosis.SpaceCheck, j.Node, what+" is kept in "+kept.Path,
			"no data that are not needed any more", "rm -r "+shell.Word(kept.Path))
	}
}

func (j *checker) freeSpace() {
	if j.SpaceErr != nil {
		todo := "pgsqlms status"
		if j.Instance.DataDir != "" {
			todo = "df " + shell.Word(j.Instance.DataDir)
		}
		j.Unknown("space-unasked", diagnosis.SpaceCheck, j.Node, console.FirstLine(j.SpaceErr), todo)
	}
	for _, s := range j.Space {
		found := diagnosis.ReportOn(j.Node, diagnosis.Shortages(s))
		if j.Cases = append(j.Cases, found...); !s.HasLessThan(datadir.LowPercent) {
			j.Pass(diagnosis.SpaceCheck, j.Node, diagnosis.SpaceText(s))
		}
	}
}

// agentConnection checks that this node's agent can connect to its instance, and shows where the other agents report
// that they cannot. The cluster keeps running without that connection, but the next start or promotion has less
// information.
func (j *checker) agentConnection() {
	const check = "agent's connection"
	switch d := j.Local.Report.ActualAddress; {
	case j.Instance.Instance == nil:
	case j.Local.OK() && d == nil:
		j.Pass(check, j.Node, "PostgreSQL accepts the agent's connection")
	case j.Local.OK():
		j.Fail("address-wrong", check, j.Node, fmt.Sprintf("PostgreSQL listens at %s port %d", d.Host, d.Port),
			"pghost and pgport to lead there",
			fmt.Sprintf("crm_resource -r %s -p pghost -v %s; crm_resource -r %s -p pgport -v %d",
				shell.Word(j.Resource.Name), shell.Word(d.Host), shell.Word(j.Resource.Name), d.Port))
	case j.Processes.Postmaster != 0 && !query.IsStartingUp(j.Local.Err):
		j.Fail("agent-kept-out", check, j.Node, "PostgreSQL runs and refuses the agent's connection: "+
			console.FirstLine(j.Local.Err),
			"a connection as "+j.Instance.User.Name, j.agentConnectionToDo())
	}
	for _, one := range j.Found {
		if one.About != j.Node && slices.Contains(agentCodes, one.Code) {
			j.Warn("agent-of-other", check, one.About, "its agent says: "+one.Found, "nothing to say", one.ToDo)
		}
	}
}

func (j *checker) agentConnectionToDo() string {
	if query.IsAuth(j.Local.Err) {
		return fmt.Sprintf(`put "local all %s peer" first into pg_hba.conf; then su %s -c %s`,
			j.Instance.User.Name, shell.Word(j.Instance.User.Name),
			shell.Word(shell.Line(j.Instance.BinDir+"/pg_ctl", "-D", j.Instance.DataDir, "reload")))
	}
	return "pgsqlms status"
}

const lowerLetters = "abcdefghijklmnopqrstuvwxyz"

// consistsOf reports whether name has only the given letters, underscores and, except in the first place, digits. It
// then needs no quotation marks (PostgreSQL, "Identifiers and Key Words"; syncrep_scanner.l).
func consistsOf(name, letters string) bool {
	const digits = "0123456789"
	return strings.Trim(name, letters+"_"+digits) == "" && name != "" && !strings.Contains(digits, name[:1])
}

var agentCodes = []diagnosis.Code{
	diagnosis.Diverged, diagnosis.ElectionWaits, diagnosis.NoneWithinLimit, diagnosis.UnderRepair,
	diagnosis.StorageHangs, diagnosis.AgentStatus,
}
