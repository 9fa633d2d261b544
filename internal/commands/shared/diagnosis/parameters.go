package diagnosis

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// WrongParameter is the code of a parameter whose value cannot be used.
const WrongParameter Code = "wrong-parameter"

const ParametersCheck = "parameters"

// parameterConditions concern mistakes in the resource's configuration.
var parameterConditions = []Condition{
	{Code: WrongParameter, Check: ParametersCheck, Level: LevelError, Shown: InStatus | InCheck,
		Blocks:  BlocksSwitchover,
		Meaning: "A parameter has a wrong value, which may prevent the next start",
		Remedy:  "Correct [the parameter](reference.md#parameters)",
		Find:    func(d *Diagnosis) []Case { return append(onEachNode(d, wrongValues), wrongBinDir(d)...) }},
	{Code: "unknown-parameter", Check: ParametersCheck, Level: LevelWarning, Shown: InStatus | InCheck,
		Blocks:  WarnsSwitchover,
		Meaning: "The agent has no parameter of that name",
		Remedy:  "Correct the name, or delete it",
		Find:    func(d *Diagnosis) []Case { return onEachNode(d, unknownNames) }},
	{Code: "wrong-meta-attribute", Check: ParametersCheck, Level: LevelError, Shown: InStatus, Blocks: BlocksSwitchover,
		Meaning: "A meta attribute of the clone is wrong. The next start would fail, and Pacemaker would then stop " +
			"PostgreSQL on all nodes",
		Remedy: "Run the command that `pgsqlms status` prints",
		Find:   wrongMeta},
	{Code: "start-refused", Check: "next start", Level: LevelError, Shown: InStatus | InCheck, Blocks: BlocksSwitchover,
		Meaning: "PostgreSQL runs, but its next start would fail with the present configuration",
		Remedy:  "Correct the setting that `pgsqlms status` names",
		Find:    startRefused},
	{Code: "start-untried", Check: "next start", Level: LevelUnknown, Shown: InStatus | InCheck,
		Blocks:  BlocksSwitchover,
		Meaning: "It is not known whether PostgreSQL could be started again",
		Remedy:  "Run the command again",
		Find:    startUntried},
	{Code: "node-name", Check: "application_name", Level: LevelError, Shown: InStatus | InCheck,
		Blocks:  BlocksPromotion,
		Meaning: "The node's name cannot be an `application_name`, so the node is never promoted",
		Remedy:  "[Rename the node](nodes.md). A name may have at most 63 printable ASCII characters",
		OfNode:  nameUnfit},
}

// onEachNode applies look to the resource as each node sees it, since a rule can give a node other parameters. A
// finding that all nodes share is reported once.
func onEachNode(d *Diagnosis, look func(crm.Resource) []Case) []Case {
	found := look(d.Resource)
	for _, node := range d.NodeNames() {
		if !d.Resource.ByRule || node == d.Node || d.KeptOffBy(node) != "" {
			continue
		}
		for _, one := range look(d.CIB.On(node, d.Resource)) {
			if !slices.ContainsFunc(found, func(told Case) bool { return told.Found == one.Found }) {
				one.Node = node
				found = append(found, one)
			}
		}
	}
	return found
}

func wrongValues(r crm.Resource) (found []Case) {
	const noStart = "no instance can be started or demoted"
	p := survey.Parameters(r)
	for _, w := range p.Wrong {
		result := w.Meanwhile()
		if result == "" {
			result = noStart
		}
		if r.Params[w.Name] != "" { // otherwise it is wrong because pgdata is
			found = append(found,
				Report(fmt.Sprintf("parameter %s is %q: until it is corrected, %s", w.Name, w.Value, result),
					parameters.Expected(w.Name), SetParameter(r, w.Name, "VALUE")+", where VALUE is "+
						parameters.Expected(w.Name))...)
			if w.Name == metadata.CloneMaxRate {
				found[len(found)-1].Blocks = ShownBeforeRejoin
			}
		}
	}
	if _, err := datadir.SplitOptions(p.StartOpts); err != nil { // the value may hold a password
		found = append(found,
			Report(fmt.Sprintf("parameter %s cannot be read (%v): until it is corrected, %s", metadata.StartOpts,
				err, noStart),
				"options of postgres, quoted as for a shell", SetParameter(r, metadata.StartOpts, "VALUE"))...)
	}
	return found
}

// wrongBinDir reports a bindir without PostgreSQL's programs, as after a typo. The running instance does not need them.
func wrongBinDir(d *Diagnosis) []Case {
	const expected = "the directory of postgres and pg_ctl"
	if !errors.Is(d.BinariesErr, datadir.ErrBinary) {
		return nil
	}
	return ReportOn(d.Node,
		Report(fmt.Sprintf("parameter %s is %s: until it is corrected, the instance cannot be started again",
			metadata.BinDir, console.FirstLine(d.BinariesErr)),
			expected, SetParameter(d.Resource, metadata.BinDir, "VALUE")+", where VALUE is "+expected+
				"; or install PostgreSQL's server there"))
}

// unknownNames reports parameters that nothing reads: crm_resource accepts any name.
func unknownNames(r crm.Resource) (found []Case) {
	for _, name := range slices.Sorted(maps.Keys(r.Params)) {
		if parameters.IsKnown(name) {
			continue
		}
		var names []string
		for _, p := range metadata.Parameters() {
			names = append(names, p.Name)
		}
		found = append(found, Report(fmt.Sprintf("parameter %q has no effect: the agent has none of that name", name),
			"one of "+strings.Join(names, ", "),
			DeleteParameter(r, name)+
				"; if it is misspelt, set the right one")...)
	}
	return found
}

// wrongMeta reports the clone's meta attributes for which the agent refuses to start. Pacemaker then stops all
// instances. check lists them one by one, and the condition not-promotable covers a resource that is not a promotable
// clone.
func wrongMeta(d *Diagnosis) (found []Case) {
	if !d.Resource.Promotable() {
		return nil
	}
	j := Collector{Diagnosis: d}
	j.CheckClone()
	for _, one := range j.Cases {
		if one.Level == LevelError && one.Code != "promoted-node-max" {
			found = append(found,
				Report("the clone has "+one.Found+
					": the next start of any instance fails, and Pacemaker then stops all", one.Expected, one.ToDo)...)
			if one.Code == notifyOff { // no node would vote
				found[len(found)-1].Blocks = BlocksFailover
			}
		}
	}
	return found
}

// DeleteParameter returns the command that gives a parameter its default.
func DeleteParameter(r crm.Resource, name string) string {
	return shell.Line("crm_resource", "-r", r.Name, "--delete-parameter", name)
}

// SetParameter returns the command that gives a parameter a value.
func SetParameter(r crm.Resource, name, value string) string {
	return shell.Line("crm_resource", "-r", r.Name, "--set-parameter", name, "--parameter-value", value)
}
