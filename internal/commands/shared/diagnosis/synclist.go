package diagnosis

import (
	"slices"
	"strings"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/secret"
	"pgsqlms/internal/text/shell"
	"pgsqlms/metadata"
)

// ListFixed is the code of a synchronous_standby_names that the agent should manage, but cannot change.
const ListFixed Code = "sync-fixed"

var listConditions = []Condition{
	{Code: ListFixed, Check: "synchronous", Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "`start_opts` sets `synchronous_standby_names`, so the agent cannot manage it",
		Remedy:  "Remove that option; then `pgsqlms restart`",
		Find: func(d *Diagnosis) []Case {
			const name = "synchronous_standby_names"
			mode := survey.Parameters(d.Resource).Sync
			if mode != metadata.SyncStrict && mode != metadata.SyncPrefer {
				return nil
			}
			found := metadata.StartOpts + " sets " + name + ", which " + metadata.Sync + "=" + mode +
				" leaves to the agent: that setting cannot be changed"
			const expected = "no such option: commits wait for a lost standby until synchronous_standby_names is " +
				"changed"
			if rest, set := withoutOption(d.Resource.Params[metadata.StartOpts], name); set {
				return Report(found, expected, changeStartOpts(d.Resource, rest)+"; then "+RestartOn(""))
			}
			for _, c := range d.Details.Checkups { // the option was removed, but a server still runs with it
				if c.Err == nil && c.Places[name] == metadata.StartOpts {
					return Report(found, expected, RestartOn(""))
				}
			}
			return nil
		}},
	{Code: CommitLowered, Check: "synchronous", Level: LevelError, Shown: InStatus | InCheck,
		Meaning: "The primary's `synchronous_commit` is below `on`, so a failover can lose acknowledged commits",
		Remedy:  "Set it to `on`. The problem ends when the standbys have the commits of that time",
		Find: func(d *Diagnosis) []Case {
			risk := settings.Caution(query.CommitSetting, d.Record.Lowered)
			return ReportOn(d.Record.Node, ReportIf(risk != "", risk, ExpectedCommit, CommitToDo(d.Resource)))
		}},
	{Code: "too-few-for-quorum", Check: "synchronous", Level: LevelWarning, Shown: InCheck, Find: tooFewForQuorum},
	{Code: BadSyncStandbys, Check: "synchronous", Level: LevelWarning, Shown: InStatus | InCheck,
		Meaning: "`sync_standbys` has no effect, cannot be parsed, or does not fit the nodes",
		Remedy:  "Correct [the parameter](reference.md#sync_standbys)",
		Find:    syncStandbysProblem},
}

// CommitLowered is the code of a primary whose commits are meant to be synchronous, and do not wait for a standby.
const CommitLowered Code = "commit-lowered"

// ExpectedCommit names the values of synchronous_commit that keep the guarantee.
const ExpectedCommit = "on or remote_apply: only such commits are safe on a standby"

// CommitToDo returns the two remedies for a server whose synchronous_commit is lower.
func CommitToDo(r crm.Resource) string {
	return "pgsqlms config set " + query.CommitSetting + "=on; or " + AsynchronousToDo(r)
}

// AsynchronousToDo returns the second of them.
func AsynchronousToDo(r crm.Resource) string {
	return "make replication asynchronous: " + SetParameter(r, metadata.Sync, "false") +
		", and remove any synchronous_standby_names of your own"
}

// BadSyncStandbys is the code of a parameter sync_standbys that is invalid or has no effect.
const BadSyncStandbys Code = "sync-standbys"

func syncStandbysProblem(d *Diagnosis) []Case {
	text, nodes := d.Resource.Params[metadata.SyncStandbys], append(d.NodeNames(), d.Outsiders()...)
	found, todo := metadata.SyncStandbys+"='"+text+"'", SetParameter(d.Resource, metadata.SyncStandbys, "ANY 1 (*)")+
		", or your own list"
	spec, err := election.ParseSyncSpec(text)
	switch strangers := NonNodeNames(spec.Names, nodes); {
	case text == "":
		return nil
	case survey.Parameters(d.Resource).Sync == "":
		return Report(found+" has no effect, because "+metadata.Sync+" is false", "a list that the agent manages",
			DeleteParameter(d.Resource, metadata.Sync))
	case d.HasUsersList(d.Primary):
		return Report(found+" has no effect beside your own synchronous_standby_names", "only one of them",
			"remove your synchronous_standby_names on every node, and reload; or "+
				DeleteParameter(d.Resource, metadata.SyncStandbys))
	case err != nil:
		return invalidSyncStandbys(found+
			" cannot be read: synchronous_standby_names may stay as it is, even if a standby is lost",
			"a list such as ANY 2 (*) or FIRST 1 (n1, n2)", todo)
	case len(strangers) > 0:
		return invalidSyncStandbys(found+": "+strings.Join(strangers, ", ")+" is no node",
			"some of "+strings.Join(nodes, ", "), todo+"; or, "+d.DeclareOutsiders(strangers))
	}
	servers := slices.DeleteFunc(nodes, func(node string) bool {
		return !slices.Contains(d.Outsiders(), node) && d.KeptOffBy(node) != ""
	})
	return ReportIf(spec.Need >= len(servers), found+" asks for more standbys than there are",
		"a number below that of the nodes that run PostgreSQL", todo)
}

// invalidSyncStandbys reports an invalid sync_standbys, with the same severity as any other invalid parameter.
func invalidSyncStandbys(found, expected, todo string) []Case {
	return []Case{{Level: LevelError, Found: found, Expected: expected, ToDo: todo,
		Blocks: BlocksSwitchover}}
}

// NonNodeNames returns the names in a list of standbys that are not node names.
func NonNodeNames(names, nodes []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return name == "*" || slices.ContainsFunc(nodes, func(node string) bool {
			return strings.EqualFold(node, name)
		})
	})
}

// withoutOption returns the words of start_opts without those that set the given setting, and whether there were any.
func withoutOption(startOpts, name string) (rest []string, set bool) {
	words, err := datadir.SplitOptions(startOpts)
	if err != nil {
		return nil, false // a start reports that
	}
	for n := 0; n < len(words); n++ {
		taken, text := 1, ""
		switch word := words[n]; {
		case word == "-c" && n+1 < len(words):
			taken, text = 2, words[n+1]
		case strings.HasPrefix(word, "-c"), strings.HasPrefix(word, "--"):
			text = word[2:]
		}
		if found, _, _ := strings.Cut(text, "="); strings.EqualFold(strings.ReplaceAll(found, "-", "_"), name) {
			set = true
		} else {
			rest = append(rest, words[n:n+taken]...)
		}
		n += taken - 1
	}
	return rest, set
}

// changeStartOpts returns the command that sets start_opts to these words.
func changeStartOpts(r crm.Resource, words []string) string {
	if len(words) == 0 {
		return DeleteParameter(r, metadata.StartOpts)
	}
	if slices.ContainsFunc(words, secret.In) { // the command would be printed, and pasted, without the password
		return "take that option out of " + metadata.StartOpts + ", and keep the others: " +
			SetParameter(r, metadata.StartOpts, "VALUE")
	}
	return SetParameter(r, metadata.StartOpts, shell.Exact(words...))
}
