// Package nodes reads the cluster's topology for the agent, and remembers it between monitors.
package nodes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/topology"
)

// Cluster is what this package needs of Pacemaker, out of system.Cluster.
type Cluster interface {
	CIB(ctx context.Context) (crm.CIB, error)
	State(ctx context.Context) (crm.State, error)
}

// Host is what this package needs of the machine, out of system.Host.
type Host interface {
	system.Clock
	CIBSaved() (time.Time, error)
}

// State is this package's part of the state file.
type State struct {
	Topology         topology.Topology `json:"topology,omitempty"`
	TopologyReadAt   time.Time         `json:"topologyRead,omitzero"`
	TopologyCIBSaved time.Time         `json:"topologyCIBSaved,omitzero"` // the time of the CIB's file before that read
	TopologyByRule   bool              `json:"topologyByRule,omitempty"`  // a rule may keep the promoted role off a node
	TopologyFailedAt time.Time         `json:"topologyFailed,omitzero"`   // when a later read has failed
}

// Reader reads the topology.
type Reader struct {
	req   *action.Request
	crm   Cluster
	host  Host
	state state.Section[State]
}

// New returns the Reader of one action.
func New(req *action.Request, crm Cluster, host Host, state state.Section[State]) *Reader {
	return &Reader{req: req, crm: crm, host: host, state: state}
}

// Last returns the topology that was read last, which is empty if there is none.
func (r *Reader) Last() topology.Topology { return r.state.Get().Topology }

// retryInterval is how long Recent waits after a failed read, and how long it trusts a ban. A ban by a rule, as for a ping resource,
// ends without a change of the configuration.
const retryInterval = 10 * time.Second

var errFailedLately = errors.New("the constraints and attributes of the nodes could not be read a moment ago")

// unsavedInterval is how long a change stays unknown if Pacemaker cannot save the CIB, as on a full disk.
const unsavedInterval = 10 * time.Minute

// validity returns how long the topology holds while the CIB's file is unchanged. A rule may depend on the time, or on an attribute
// that is not saved.
func (st State) validity() time.Duration {
	switch {
	case st.TopologyByRule && slices.ContainsFunc(st.Topology, func(n topology.Node) bool { return n.BannedBy != "" }):
		return retryInterval
	case st.TopologyByRule || st.TopologyCIBSaved.IsZero():
		return timing.VerifyInterval
	}
	return unsavedInterval
}

// Recent is Read for a monitor. It starts no process unless the configuration has changed, or the last read is no longer valid.
func (r *Reader) Recent(ctx context.Context) (topology.Topology, error) {
	saved, _ := r.host.CIBSaved() // without that file only the age counts
	st := r.state.Get()
	switch {
	case st.TopologyCIBSaved.Equal(saved) && system.Within(r.host, st.TopologyReadAt, st.validity()):
		return st.Topology, nil
	case system.Within(r.host, st.TopologyFailedAt, retryInterval):
		return st.Topology, errFailedLately
	}
	return r.Read(ctx)
}

// Read asks Pacemaker for the topology. With an error it returns Last.
func (r *Reader) Read(ctx context.Context) (topology.Topology, error) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	saved, _ := r.host.CIBSaved()
	var s crm.State
	cib, err := r.crm.CIB(ctx)
	byRule := err == nil && topology.NeedsState(cib, r.req.Instance)
	if byRule {
		s, err = r.crm.State(ctx)
	}
	if err != nil {
		r.state.Update(func(st *State) { st.TopologyFailedAt = r.host.Now() })
		return r.Last(), fmt.Errorf("the constraints and attributes of the nodes cannot be read: %w", err)
	}
	t := topology.Read(cib, s, r.req.Instance)
	r.state.Update(func(st *State) {
		*st = State{Topology: t, TopologyReadAt: r.host.Now(), TopologyCIBSaved: saved, TopologyByRule: byRule}
	})
	return t, nil
}
