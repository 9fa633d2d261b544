package diagnosis

import (
	"cmp"
	"fmt"
	"slices"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/election"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// TooFewForQuorum reports commits that wait for so few standbys that the nodes of a quorum may all lack one. With five
// nodes and ANY 1, only n1 and n2 may have a commit. If both are lost, n3, n4 and n5 have a quorum, and the election
// waits all the same.
//
// The advice leaves one standby to spare, or the loss of any node would make commits wait. servers are the nodes that
// run PostgreSQL. setting is the primary's synchronous_standby_names, and counts only if the agent does not manage it.
func TooFewForQuorum(f *survey.Survey, servers []string, setting string) []Case {
	r, nodes := f.Resource, len(f.NodeNames())
	managed, lost := f.Sync() != "", (nodes-1)/2
	unfit := f.ReadTopology().Unsynchronized(func(string) bool { return false })
	standbys := len(slices.DeleteFunc(slices.Clone(servers), func(node string) bool {
		return slices.Contains(unfit, node)
	})) - 1
	if managed {
		setting = cmp.Or(r.Params[metadata.SyncStandbys], "ANY 1 (*)")
	}
	spec, err := election.ParseSyncSpec(setting) // other conditions report an error
	need := min(lost, standbys-1)
	if err != nil || spec.Need == 0 || spec.Need >= need {
		return nil
	}
	todo := fmt.Sprintf("raise the number in synchronous_standby_names to %d on every node, and reload", need)
	switch {
	case !managed:
	case slices.Equal(spec.Names, []string{"*"}):
		todo = SetParameter(r, metadata.SyncStandbys, fmt.Sprintf("ANY %d (*)", need))
	default:
		todo = fmt.Sprintf("raise the number in the parameter %s to %d, and list more standbys than that",
			metadata.SyncStandbys, need)
	}
	return Report(fmt.Sprintf("commits wait for %s: if the primary is lost together with as many, the election waits "+
		"although a quorum remains",
		console.Plural(spec.Need, "standby")),
		fmt.Sprintf("%d standbys, because %d of the %d nodes can be lost", need, lost, nodes), todo)
}

func tooFewForQuorum(d *Diagnosis) []Case {
	setting := ""
	if d.upstream != nil && d.Primary != "" {
		setting = d.upstream.SynchronousStandbyNames
	}
	servers := slices.DeleteFunc(d.NodeNames(), func(node string) bool {
		return d.KeptOffBy(node) != "" || d.HasNotJoined(node)
	})
	return TooFewForQuorum(&d.Survey, servers, setting)
}
