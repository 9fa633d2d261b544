package diagnosis

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/secret"
	"pgsqlms/internal/text/shell"
)

const (
	SameEverywhere = "the same on all nodes: a promoted node uses its own"
	RulesToDo      = "make pg_hba.conf the same on all nodes, then reload"
)

// WouldLack returns what clients would miss if target became the primary in place of from, and what could not be
// compared.
func (d *Diagnosis) WouldLack(from, target string) (found []Case) {
	if from == "" || target == "" {
		return nil
	}
	both := d.Snapshots(from, target)
	for _, name := range both.Differing() {
		found = append(found, Report("as the primary it would have another "+name+": "+DescribeAll(both, name),
			SameEverywhere, d.SameToDo(name))...)
	}
	if text := d.RuleDifference(from, target); text != "" {
		found = append(found, Report(text, SameEverywhere, RulesToDo)...)
	}
	for _, node := range []string{from, target} {
		if _, asked := d.Configurations[node]; !asked && d.Configurations != nil &&
			slices.Contains(d.NodeNames(), node) {
			found = append(found, Report("the configurations are not compared: PostgreSQL on "+node+" has not answered",
				"an answer", "pgsqlms check")...)
		}
	}
	for n := range found {
		found[n].Check = ConfigCheck
	}
	return slices.Concat(ReportOn(target, found), d.NotCompared(from), d.NotCompared(target))
}

// DescribeAll returns text such as "n1 has 64MB, n2 and n3 have 4MB".
func DescribeAll(all settings.Snapshots, name string) string {
	var values []string
	nodes := map[string][]string{}
	for _, node := range slices.Sorted(maps.Keys(all)) {
		value := all[node].Describe(name)
		if strings.Contains(value, secret.Mask) { // equal masks do not mean equal values
			value += "\x00" + all[node].Settings[name].Value
		}
		if nodes[value] = append(nodes[value], node); len(nodes[value]) == 1 {
			values = append(values, value)
		}
	}
	for n, value := range values {
		shown, _, _ := strings.Cut(value, "\x00")
		values[n] = WhoHas(nodes[value]) + " " + shown
	}
	return strings.Join(values, ", ")
}

// SameToDo returns how to give a setting the same value on all nodes: that of the primary, if it can be shown.
// A value with the primary's own name is not for the others: two nodes would share an archive, for example.
func (d *Diagnosis) SameToDo(name string) string {
	value := "VALUE"
	one, set := d.Snapshots(d.Primary)[d.Primary].Settings[name]
	if set && !one.Unknown && settings.Shown(name, one.Value) == one.Value {
		value = one.Value
	}
	if r := settings.Refuse(name, value); r != nil {
		return r.ToDo
	}
	if hasWord(one.Value, d.Primary) {
		return "give each node the " + name + " of " + d.Primary + " in its own configuration file, with that " +
			"node's name in place of " + d.Primary + "; then reload"
	}
	return "pgsqlms config set " + shell.Word(name+"="+value)
}

// hasWord reports whether text contains word, with no letter or digit next to it.
func hasWord(text, word string) bool {
	spaced := func(s string) string {
		words := strings.FieldsFunc(s, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
		return " " + strings.Join(words, " ") + " "
	}
	return word != "" && strings.Contains(spaced(text), spaced(word))
}

// RuleDifference describes how a node's pg_hba.conf differs from that of base. It is empty if they agree, or one was
// not read.
func (d *Diagnosis) RuleDifference(base, node string) string {
	both := d.Snapshots(base, node)
	ours, err := both[base].Rules.Get()
	theirs, otherErr := both[node].Rules.Get()
	if err != nil || otherErr != nil {
		return ""
	}
	role := both[node].Role // this node is not asked as the replication role
	if node == d.Node {
		role = both[base].Role
	}
	difference := settings.CompareRules(ours, theirs, role)
	var parts []string
	if len(difference.Lacks) > 0 {
		parts = append(parts, "lacks what "+base+" has: "+listRules(difference.Lacks))
	}
	if len(difference.Adds) > 0 {
		parts = append(parts, "has what "+base+" lacks: "+listRules(difference.Adds))
	}
	if difference.Reordered {
		parts = append(parts, "has the rules of "+base+" in another order")
	}
	if len(parts) == 0 {
		return ""
	}
	return "pg_hba.conf " + strings.Join(parts, "; and ")
}

// mostRules is how many rules a finding quotes.
const mostRules = 5

func listRules(rules []settings.Rule) string {
	var lines []string
	for _, r := range rules[:min(len(rules), mostRules)] {
		lines = append(lines, `"`+r.String()+`"`)
	}
	if len(rules) > mostRules {
		lines = append(lines, "and "+console.Plural(len(rules)-mostRules, "other rule"))
	}
	return strings.Join(lines, ", ")
}

// The grants with which a role that is no superuser can read the configuration files' views.
const (
	grantFiles = "grant select on pg_file_settings, pg_hba_file_rules to "
	grantCalls = "grant execute on function pg_show_all_file_settings(), pg_hba_file_rules() to "
)

// NotCompared reports the parts of a node's configuration that could not be read. Missing rights are a warning, as they
// last until somebody grants them. An instance that was not asked has not answered the survey, which other findings
// say.
func (d *Diagnosis) NotCompared(node string) []Case {
	snapshot, err := d.Configurations[node].Get()
	what, todo := "its settings and pg_hba.conf are", "run the command again"
	switch rulesErr := snapshot.Rules.Failure(); {
	case d.Configurations[node].Failure() != nil:
	case snapshot.FilesErr != nil && rulesErr != nil:
		what, err = "its pg_hba.conf and the values that wait for a restart are", rulesErr
	case snapshot.FilesErr != nil:
		what, err = "its values that wait for a restart are", snapshot.FilesErr
	case rulesErr != nil:
		what, err = "its pg_hba.conf is", rulesErr
	default:
		return nil
	}
	level := LevelUnknown
	if r := d.ReportOf(node); errors.Is(err, settings.ErrHidden) && r != nil {
		level, todo = LevelWarning, GrantMonitor(d.Resource, d.Primary, r.UnprivilegedRole)
	} else if query.IsNoPrivilege(err) {
		role := query.RoleInSQL(snapshot.Role)
		level, todo = LevelWarning, Psql(d.Resource, d.Primary, grantFiles+role+"; "+grantCalls+role)
	}
	return []Case{{Code: "not-compared", About: node,
		Check: ConfigCheck, Level: level, Node: node, Found: what + " not compared: " + console.FirstLine(err),
		Expected: "an answer", ToDo: todo}}
}

const NodesCheck = "nodes"

// WhoHasEach returns "n1 has x" for each of the values, with quote on both sides. nodes holds the nodes by value.
func WhoHasEach(values []string, nodes map[string][]string, quote string) (all []string) {
	for _, value := range values {
		all = append(all, WhoHas(nodes[value])+" "+quote+value+quote)
	}
	return all
}

// WhoHas returns "n1 has", or "n1 and n2 have".
func WhoHas(nodes []string) string {
	if len(nodes) == 1 {
		return nodes[0] + " has"
	}
	return strings.Join(nodes[:len(nodes)-1], ", ") + " and " + nodes[len(nodes)-1] + " have"
}

// How much clocks may differ. PostgreSQL and Pacemaker never compare the clocks of two nodes, but a person who reads
// two logs does, and certificates and Kerberos have their own limits.
const (
	ClockWarning = 2 * time.Second
	ClockError   = time.Minute
)
