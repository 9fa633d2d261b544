package peers

import (
	"context"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
)

// lookShare is the share of an action's time that Look may take.
const lookShare = 0.1

// lookInterval is the time between two looks while no node runs PAF, and a node that may have it is stopped or away.
const lookInterval = 10 * time.Second

// PAFState is the PAFFinder's part of the state file.
type PAFState struct {
	BesidePAF   bool      `json:"besidePAF,omitempty"`
	WithoutPAF  bool      `json:"withoutPAF,omitempty"` // every database node has had this agent, so no look follows
	PAFLookedAt time.Time `json:"pafLooked,omitzero"`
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
// Once PAF was seen, a node that is stopped or away still counts as one with PAF. Example: n1 has PAF, and is fenced.
// If n3 began to stream through a slot meanwhile, it could not follow n1 after a switchover. That does not apply if the
// agent manages a list of synchronous standbys: the list must be able to change without that node.
func (f *PAFFinder) Look(ctx context.Context, managesList func() bool) {
	if st := f.State.Get(); st.WithoutPAF || !st.BesidePAF && system.Within(f.Host, st.PAFLookedAt, lookInterval) {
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
	running, others := f.withoutVersion(cluster, versions)
	if f.Runs() && !managesList() {
		running = append(running, others...)
	}
	found := strings.Join(running, ", ")
	switch {
	case found != "" && !f.Runs():
		f.Log.Infof("PAF still runs on %s: synchronous standbys, slots and repairs are not managed by default", found)
	case found == "" && f.Runs():
		f.Log.Infof("no node runs PAF any more, and the defaults of all parameters apply")
	}
	f.State.Update(func(st *PAFState) {
		*st = PAFState{BesidePAF: found != "", WithoutPAF: found == "" && len(others) == 0, PAFLookedAt: f.Host.Now()}
	})
}

// withoutVersion returns the other nodes that publish none: those that run an instance, and the other database nodes.
func (f *PAFFinder) withoutVersion(cluster crm.State, versions map[string]string) (running, others []string) {
	for _, node := range cluster.Nodes {
		instance, _ := cluster.On(f.Req.Instance, node.Name)
		switch hasRole := instance.Role == crm.RolePromoted || instance.Role == crm.RoleUnpromoted; {
		case node.Name == f.Req.Node() || node.Remote || versions[node.Name] != "":
		case node.Online && node.IsKnown() && hasRole:
			running = append(running, node.Name)
		case f.Nodes.Last().Node(node.Name).HasDatabase():
			others = append(others, node.Name)
		}
	}
	return running, others
}
