package peers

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
	"pgsqlms/internal/resource/topology"
)

// TopologyState is the TopologyReader's part of the state file.
type TopologyState struct {
	Topology         topology.Topology `json:"topology,omitempty"`
	TopologyReadAt   time.Time         `json:"topologyRead,omitzero"`
	TopologyCIBSaved time.Time         `json:"topologyCIBSaved,omitzero"` // the time of the CIB's file before that read
	// a rule may keep the promoted role off a node
	TopologyByRule   bool      `json:"topologyByRule,omitempty"`
	TopologyFailedAt time.Time `json:"topologyFailed,omitzero"` // when a later read has failed

	LinkedAddresses []crm.Address   `json:"linkedAddresses,omitempty"`
	OwnAddresses    []crm.Address   `json:"ownAddresses,omitempty"`
	ResourceIPs     crm.ResourceIPs `json:"resourceIPs,omitempty"`

	HasLeaseDevice bool `json:"leaseDevice,omitempty"`

	AnnouncedChanges string `json:"announcedChanges,omitempty"`
}

// TopologyReader reads the cluster's topology for the agent, and remembers it between monitors.
type TopologyReader struct {
	action.Env
	State state.Section[TopologyState]
}

// Last returns the topology that was read last, which is empty if there is none.
func (r *TopologyReader) Last() topology.Topology { return r.State.Get().Topology }

// ReadAt returns when Last was read.
func (r *TopologyReader) ReadAt() time.Time { return r.State.Get().TopologyReadAt }

// LinkedAddresses returns the virtual IPs that were read with Last.
func (r *TopologyReader) LinkedAddresses() []crm.Address { return r.State.Get().LinkedAddresses }

// OwnAddresses returns crm.CIB.OwnAddresses, as of Last.
func (r *TopologyReader) OwnAddresses() []crm.Address { return r.State.Get().OwnAddresses }

// ResourceIPs returns crm.CIB.ResourceIPs, as of Last.
func (r *TopologyReader) ResourceIPs() crm.ResourceIPs { return r.State.Get().ResourceIPs }

// addressShare is the share of a monitor's time for which it waits for the end of a migration.
const addressShare = 0.15

// AwaitAddressesGone reports whether this node has lost its OwnAddresses, and waits for that a moment.
func (r *TopologyReader) AwaitAddressesGone(ctx context.Context) bool {
	ctx, cancel := timing.Part(ctx, addressShare)
	defer cancel()
	return timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		own, err := r.Host.Networks()
		return !slices.ContainsFunc(r.OwnAddresses(), func(a crm.Address) bool { return own.HasAny(a.IP) }), err
	}) == nil
}

// HasLeaseDevice reports whether the cluster has a crm.CIB.LeaseDevice, as of Last.
func (r *TopologyReader) HasLeaseDevice() bool { return r.State.Get().HasLeaseDevice }

// AnnouncedChanges returns the value of crm.ChangesProperty, as of Last.
func (r *TopologyReader) AnnouncedChanges() string { return r.State.Get().AnnouncedChanges }

// retryInterval is how long Recent waits after a failed read, and how long it trusts a ban. A ban by a rule, as for a
// ping resource, ends without a change of the configuration.
const retryInterval = 10 * time.Second

var errFailedLately = errors.New("the constraints and attributes of the nodes could not be read a moment ago")

// unsavedInterval is how long a change stays unknown if Pacemaker cannot save the CIB, as on a full disk.
const unsavedInterval = 10 * time.Minute

// validity returns how long the topology holds while the CIB's file is unchanged. A rule may depend on the time, or on
// an attribute that is not saved.
func (st TopologyState) validity() time.Duration {
	switch {
	case st.TopologyByRule && slices.ContainsFunc(st.Topology, func(n topology.Node) bool { return n.BannedBy != "" }):
		return retryInterval
	case st.TopologyByRule || st.TopologyCIBSaved.IsZero():
		return timing.VerifyInterval
	}
	return unsavedInterval
}

// Recent is Read for a monitor. It starts no process unless the configuration has changed, or the last read is no
// longer valid.
func (r *TopologyReader) Recent(ctx context.Context) (topology.Topology, error) {
	st := r.State.Get()
	switch _, changed := system.CIBChanged(r.Host, st.TopologyCIBSaved, 0); {
	case !changed && system.Within(r.Host, st.TopologyReadAt, st.validity()):
		return st.Topology, nil
	case system.Within(r.Host, st.TopologyFailedAt, retryInterval):
		return st.Topology, errFailedLately
	}
	return r.Read(ctx)
}

// Read asks Pacemaker for the topology. With an error it returns Last.
func (r *TopologyReader) Read(ctx context.Context) (topology.Topology, error) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	saved, _ := system.CIBChanged(r.Host, time.Time{}, 0)
	var s crm.State
	cib, err := r.CRM.CIB(ctx)
	byRule := err == nil && topology.NeedsState(cib, r.Req.Instance)
	if byRule {
		s, err = r.CRM.State(ctx)
	}
	if err != nil {
		r.State.Update(func(st *TopologyState) { st.TopologyFailedAt = r.Host.Now() })
		return r.Last(), fmt.Errorf("the constraints and attributes of the nodes cannot be read: %w", err)
	}
	t := topology.Read(cib, s, r.Req.Instance)
	r.State.Update(func(st *TopologyState) {
		*st = TopologyState{Topology: t, TopologyReadAt: r.Host.Now(), TopologyCIBSaved: saved, TopologyByRule: byRule}
		st.LinkedAddresses = cib.LinkedAddresses(r.Req.Instance, r.Req.Node())
		st.HasLeaseDevice = cib.LeaseDevice() != ""
		st.AnnouncedChanges = cib.Properties[crm.ChangesProperty(r.Req.Instance)]
		st.OwnAddresses, st.ResourceIPs = cib.OwnAddresses(r.Req.Instance, r.Req.Node()), cib.ResourceIPs()
	})
	return t, nil
}

// Publish sets a permanent attribute of this node, or deletes it if value is empty.
func (r *TopologyReader) Publish(ctx context.Context, a topology.Attribute, value string) error {
	cib, err := r.CRM.CIB(ctx)
	if err != nil {
		return err
	}
	if has, _ := cib.Attribute(r.Req.Node(), a.Of(r.Req.Instance)); has == value {
		return nil
	}
	return r.CRM.SetNodeAttribute(ctx, cib, r.Req.Node(), a.Of(r.Req.Instance), value)
}
