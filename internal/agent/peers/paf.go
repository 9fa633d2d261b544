package peers

import (
	"context"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
)

// lookShare is the share of an action's time that Look may take.
const lookShare = 0.1

// PAFState is the PAFFinder's part of the state file. Both fields are false until it has looked.
type PAFState struct {
	BesidePAF  bool `json:"besidePAF,omitempty"`
	WithoutPAF bool `json:"withoutPAF,omitempty"` // the migration is over, or there was none; it does not look again
}

// PAFFinder finds out whether another node still runs PAF. Such a node publishes no version; this agent does so in its
// probe, before it starts an instance.
type PAFFinder struct {
	action.Env
	State state.Section[PAFState]
	Nodes *TopologyReader
}

// Runs reports whether the last look has found PAF.
func (f *PAFFinder) Runs() bool { return f.State.Get().BesidePAF }

// Look asks Pacemaker, unless PAF is ruled out. Without an answer, the last one holds.
//
// Once PAF was seen, a node that is stopped or away still counts as one with PAF. That does not apply if replication is
// synchronous: the list must be able to change without that node.
func (f *PAFFinder) Look(ctx context.Context, synchronous func() bool) {
	if f.State.Get().WithoutPAF {
		return
	}
	ctx, cancel := timing.Part(ctx, lookShare)
	defer cancel()
	var versions map[string]string
	var cluster crm.State
	var stateErr error
	err := parallel.Both(func() { cluster, stateErr = f.CRM.State(ctx) }, func() (err error) {
		versions, err = f.CRM.PrivateOfAll(ctx, crm.VersionAttribute(f.Req.Instance))
		return err
	})
	if err != nil || stateErr != nil {
		return
	}
	found := ""
	for _, node := range cluster.Nodes {
		if node.Name == f.Req.Node() || node.Remote || versions[node.Name] != "" {
			continue
		}
		instance, _ := cluster.On(f.Req.Instance, node.Name)
		hasRole := instance.Role == crm.RolePromoted || instance.Role == crm.RoleUnpromoted
		runs := node.Online && node.IsKnown() && hasRole
		if runs || f.Runs() && f.Nodes.Last().Node(node.Name).HasDatabase() && !synchronous() {
			found = node.Name
		}
	}
	switch {
	case found != "" && !f.Runs():
		f.Log.Infof("%s still runs PAF: synchronous replication, slots and repairs are not managed by default", found)
	case found == "" && f.Runs():
		f.Log.Infof("no node runs PAF any more, and the defaults of all parameters apply")
	}
	f.State.Update(func(st *PAFState) { *st = PAFState{BesidePAF: found != "", WithoutPAF: found == ""} })
}
