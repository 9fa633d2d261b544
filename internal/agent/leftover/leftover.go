// Package leftover takes up what a process on another node has left behind: the constraint of a command whose node is lost, and a
// banned instance that no repair process looks after. No agent on that node can, because Pacemaker runs no action there.
package leftover

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	CIB(ctx context.Context) (crm.CIB, error)
	State(ctx context.Context) (crm.State, error)
	PrivateOfAll(ctx context.Context, name string) (values map[string]string, err error)
	DeletePrivate(ctx context.Context, node, name string) error
	UnmarkTarget(ctx context.Context, node, resource string) error
	DeleteLocation(ctx context.Context, id string) error
	DeleteCommandNote(ctx context.Context, n crm.CommandNote) error
	Probe(ctx context.Context, resource, node string) error
}

// Host is what this package needs of the host, out of system.Host.
type Host interface {
	Now() time.Time
	CIBSaved() (time.Time, error)
}

// State is this package's part of the state file.
type State struct {
	LeftoversLookedAt time.Time `json:"leftoversLooked,omitzero"` // or since when a look may be needed
	LeftoversCIB      time.Time `json:"leftoversCIB,omitzero"`    // the modification time of the CIB file at the last look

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
	req   *action.Request
	conf  *config.Config
	log   *ocf.Logger
	crm   Cluster
	host  Host
	state state.Section[State]

	version string // of this program
}

// New returns the Finder of one action.
func New(req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, host Host, version string, state state.Section[State]) *Finder {
	return &Finder{req: req, conf: conf, log: log, crm: crm, host: host, version: version, state: state}
}

// MonitorPrimary looks once after each change of the CIB, and again as long as there is a reason. allStream says that no member
// lacks a standby.
func (f *Finder) MonitorPrimary(ctx context.Context, allStream bool) {
	st := f.state.Get()
	saved, err := f.host.CIBSaved()
	if err == nil && !saved.Equal(st.LeftoversCIB) && !system.Within(f.host, saved, cibQuiet) {
		if f.look(ctx, !allStream) {
			f.state.Update(func(st *State) { st.LeftoversCIB = saved })
		}
		return
	}
	f.lookIfDue(ctx, !allStream && f.repairs())
}

// MonitorStandby stands in for the primary's monitor while this standby does not stream: there may be none.
func (f *Finder) MonitorStandby(ctx context.Context, streams bool) {
	if streams {
		f.state.Update(func(st *State) { *st = State{} })
		return
	}
	f.lookIfDue(ctx, true)
}

func (f *Finder) repairs() bool { return f.conf.Repair != metadata.RepairOff }

func (f *Finder) lookIfDue(ctx context.Context, incomplete bool) {
	st, interval := f.state.Get(), bannedInterval
	if len(st.Commands) > 0 {
		interval = commandInterval
	}
	switch {
	case !incomplete && len(st.Commands) == 0:
		f.state.Update(func(st *State) { st.LeftoversLookedAt, st.Banned = time.Time{}, nil })
	case st.LeftoversLookedAt.IsZero():
		f.state.Update(func(st *State) { st.LeftoversLookedAt = f.host.Now() })
	case !system.Within(f.host, st.LeftoversLookedAt, interval):
		f.look(ctx, incomplete)
	}
}

// look reports whether it was complete. incomplete says that some node may lack a standby.
func (f *Finder) look(ctx context.Context, incomplete bool) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Until(f.req.Deadline)/2)
	defer cancel()
	f.state.Update(func(st *State) { st.LeftoversLookedAt = f.host.Now() })
	err := f.takeUp(ctx, incomplete && f.repairs())
	if err != nil {
		f.log.Infof("a later monitor looks again for what other nodes have left behind: %v", err)
	}
	return err == nil
}

func (f *Finder) takeUp(ctx context.Context, mayBeBanned bool) error {
	cib, err := f.crm.CIB(ctx)
	if err != nil || !cib.Quorum { // a write in a minority could make its CIB replace the majority's
		return err
	}
	notes := cib.CommandNotes()
	if len(notes) == 0 && !mayBeBanned {
		f.state.Update(func(st *State) { st.Commands = nil })
		return nil
	}
	s, err := f.crm.State(ctx)
	if err != nil {
		return err
	}
	if err = f.endCommands(ctx, cib, s, notes); mayBeBanned {
		err = errors.Join(err, f.retryBanned(ctx, cib, s))
	}
	return err
}
