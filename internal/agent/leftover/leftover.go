// Package leftover takes up what a process on another node has left behind: the constraint and the paused pools of a
// command whose node is lost, a banned instance that no repair process looks after, and a removed node that Pacemaker
// still knows. No agent on that node can, because Pacemaker runs no action there.
package leftover

import (
	"context"
	"errors"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/background"
	"pgsqlms/metadata"
)

// State is this package's part of the state file.
type State struct {
	LeftoversLookedAt time.Time `json:"leftoversLooked,omitzero"` // or since when a look may be needed
	// the modification time of the CIB file at the last look
	LeftoversCIB time.Time `json:"leftoversCIB,omitzero"`

	// the same for removed nodes; NodesCIB is set by a look that has found none
	NodesLookedAt time.Time `json:"nodesLooked,omitzero"`
	NodesCIB      time.Time `json:"nodesCIB,omitzero"`

	Commands map[string]Command `json:"commands,omitempty"` // by constraint
	Banned   map[string]Banned  `json:"banned,omitempty"`   // by node
	Probes   map[string]Probes  `json:"probes,omitempty"`   // by node
}

const (
	// cibQuiet is how long a change of the CIB is left alone, so that a look delays no failover.
	cibQuiet = 2 * time.Second

	// The time between two looks: while a command runs, and while a node does not stream.
	commandInterval = 5 * time.Second
	bannedInterval  = 2 * crm.RepairingInterval
)

// Finder looks for leftovers.
type Finder struct {
	action.Env
	State    state.Section[State]
	Launcher *background.Launcher
}

// MonitorPrimary looks once after each change of the CIB, and again as long as there is a reason. allStream says that
// no member lacks a standby.
func (f *Finder) MonitorPrimary(ctx context.Context, allStream bool) {
	defer f.forgetRemovedNodes(ctx)
	if saved, changed := system.CIBChanged(f.Host, f.State.Get().LeftoversCIB, cibQuiet); changed {
		if f.look(ctx, !allStream) {
			f.State.Update(func(st *State) { st.LeftoversCIB = saved })
		}
		return
	}
	f.lookIfDue(ctx, !allStream && f.repairs())
}

// MonitorStandby stands in for the primary's monitor while this standby does not stream: there may be none.
func (f *Finder) MonitorStandby(ctx context.Context, streams bool) {
	if streams {
		f.State.Update(func(st *State) { *st = State{} })
		return
	}
	f.lookIfDue(ctx, true)
}

func (f *Finder) repairs() bool { return f.Conf.Repair != metadata.RepairOff }

func (f *Finder) lookIfDue(ctx context.Context, incomplete bool) {
	st, interval := f.State.Get(), bannedInterval
	if len(st.Commands) > 0 {
		interval = commandInterval
	}
	switch {
	case !incomplete && len(st.Commands) == 0:
		f.State.Update(func(st *State) { st.LeftoversLookedAt, st.Banned = time.Time{}, nil })
	case st.LeftoversLookedAt.IsZero():
		f.State.Update(func(st *State) { st.LeftoversLookedAt = f.Host.Now() })
	case !system.Within(f.Host, st.LeftoversLookedAt, interval):
		f.look(ctx, incomplete)
	}
}

// look reports whether it was complete. incomplete says that some node may lack a standby.
func (f *Finder) look(ctx context.Context, incomplete bool) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Until(f.Req.Deadline)/2)
	defer cancel()
	f.State.Update(func(st *State) { st.LeftoversLookedAt = f.Host.Now() })
	err := f.takeUp(ctx, incomplete && f.repairs())
	if err != nil {
		f.Log.Infof("a later monitor looks again for what other nodes have left behind: %v", err)
	}
	return err == nil
}

func (f *Finder) takeUp(ctx context.Context, mayBeBanned bool) error {
	cib, err := f.CRM.CIB(ctx)
	if err != nil || !cib.MayConfigure() {
		return err
	}
	notes := slices.DeleteFunc(cib.CommandNotes(), func(n crm.CommandNote) bool {
		return n.IsPause() && n.ID != crm.PauseID(f.Req.Instance) // that resource's agent has to resume them
	})
	if len(notes) == 0 && !mayBeBanned {
		f.State.Update(func(st *State) { st.Commands = nil })
		return nil
	}
	s, err := f.CRM.State(ctx)
	if err != nil {
		return err
	}
	if err = f.endCommands(ctx, cib, s, notes); mayBeBanned {
		err = errors.Join(err, f.retryBanned(ctx, cib, s))
	}
	return err
}
