package upstream

import (
	"context"
	"slices"
	"strings"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/hostlist"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// HostKeeper keeps the list of hosts that init or join has written: it names the cluster's other nodes.
//
// A WAL receiver tries them in turn. It loses 3 s at a dead node, and waits for ever at a server that hangs. So the
// primary is put first whenever the standby has to connect anyway; a new order would end a working connection. No
// failure here fails an action.
//
// A WAL receiver does not heed connect_timeout; the 3 s are tcp_user_timeout. No node is dropped for being dead. But
// the old primary may outlive its fencing, so a voter names only the successor until it has reached the new timeline:
// see Confine.
type HostKeeper struct {
	action.Env
	State     state.Section[HostsState]
	Peers     *peers.View
	Nodes     *peers.TopologyReader
	Addresses *AddressKeeper
	Records   *record.Recorder
}

// HostsState is the HostKeeper's part of the state file. It survives a start and a change of role.
type HostsState struct {
	// ListedNodes were in the list at the last look. They tell it from an administrator's after its only node has left
	// the cluster.
	ListedNodes []string `json:"listedNodes,omitempty"`

	// HostsUnreached means that the last monitor has found a standby that did not stream.
	HostsUnreached bool `json:"hostsUnreached,omitempty"`
}

// BeforeStart corrects the list of a stopped instance.
func (k *HostKeeper) BeforeStart(ctx context.Context) {
	if list := k.read(ctx); len(list.Hosts) > 0 {
		k.readNodes(ctx)
		if hosts, ours := k.wanted(list); ours {
			promoted := k.Req.StayingPrimaries()
			k.set(ctx, list, withFirst(k.admitted(ctx, list, hosts, promoted, 0), promoted...))
		}
	}
}

// Monitor corrects the list of a running instance. Its WAL receiver must not be halted.
func (k *HostKeeper) Monitor(ctx context.Context, status query.Status) {
	list := k.read(ctx)
	if len(list.Hosts) == 0 {
		return
	}
	stuck := k.staysApart(status)
	if stuck { // the monitor of a standby that streams has done that
		k.readNodes(ctx)
	}
	hosts, ours := k.wanted(list)
	if !ours {
		return
	}
	promoted := k.primariesFor(ctx, status, list, hosts, stuck)
	var streamed wal.Timeline
	if status.Streams() {
		streamed = status.Receiver.Timeline
	}
	if status.InRecovery {
		hosts = k.admitted(ctx, list, hosts, promoted, streamed)
	}
	k.set(ctx, list, withFirst(hosts, promoted...))
}

// admitted returns hosts without those that a standby must not add to its list yet. streamed is the timeline that it
// streams, or zero.
//
// A standby on the cluster's timeline may add any node, because PostgreSQL does not stream from a primary that is
// behind. Any other one adds only the primary on which Pacemaker and the record agree.
func (k *HostKeeper) admitted(
	ctx context.Context, list hostlist.List, hosts, promoted []string, streamed wal.Timeline,
) []string {
	missing := action.Without(hosts, list.Hosts...)
	if len(missing) == 0 || len(missing) == len(hosts) { // a list cannot be empty
		return hosts
	}
	r, err := k.Records.ReadBriefly(ctx)
	if err == nil && (r == nil || streamed != 0 && !r.HasLeft(streamed, r.Successors()...)) {
		return hosts
	}
	if err == nil && slices.Contains(promoted, r.LastToldToPromote()) {
		missing = action.Without(missing, r.LastToldToPromote())
	}
	return action.Without(hosts, missing...)
}

// staysApart reports whether this monitor and the last one have found a standby that does not stream. One is not
// enough: in a switchover, a new order would end the connection that has just been made.
func (k *HostKeeper) staysApart(status query.Status) bool {
	apart, before := status.InRecovery && !status.Streams(), k.State.Get().HostsUnreached
	k.State.Update(func(st *HostsState) { st.HostsUnreached = apart })
	return apart && before
}

// primariesFor asks Pacemaker for the primary, if a standby has to connect anyway: its list changes, or it is stuck.
func (k *HostKeeper) primariesFor(
	ctx context.Context, status query.Status, list hostlist.List, hosts []string, stuck bool,
) []string {
	reorders := stuck && len(hosts) > 1 && !list.NeedsRestart
	if !status.InRecovery || k.Conf.RemotePrimary != "" || list.Has(hosts) && !reorders {
		return nil
	}
	promoted, _ := k.Peers.Promoted(ctx, timing.StandbyQueryTimeout)
	return promoted
}

// AfterSwitchover puts the new primary first if a node without an instance may be in the way. Clients wait for this
// notification.
func (k *HostKeeper) AfterSwitchover(ctx context.Context) {
	k.Addresses.BeforeConnect(ctx)
	t, list := k.Req.Transition(), k.read(ctx)
	before := slices.Index(list.Hosts, t.Candidate)
	if before < 0 || len(action.Without(list.Hosts[:before], t.Voters...)) > 0 {
		k.Lead(ctx, t.Candidate)
	}
}

// CanLead reports whether Lead or Confine would change where the WAL receiver connects: the list is in effect, and no
// later line overrides it.
func (k *HostKeeper) CanLead(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	list := k.read(ctx)
	if _, ours := k.wanted(list); !ours || list.NeedsRestart {
		return false
	}
	c, err := k.DB.Conninfo(ctx)
	return err == nil && c.Host() == strings.Join(list.Hosts, ",")
}

// Lead puts a new primary first, and reports whether it is.
func (k *HostKeeper) Lead(ctx context.Context, primary string) bool {
	list := k.read(ctx)
	hosts, ours := k.wanted(list)
	return ours && !list.NeedsRestart && k.set(ctx, list, append([]string{primary}, action.Without(hosts, primary)...))
}

// Confine makes a candidate the only host, and reports whether it is. The monitors add the other nodes again.
//
// To come first is not enough. Example: n2 replaces n1, which has outlived its fencing. n3 resumes its WAL receiver,
// and n2 does not answer that. n3 would go on to n1, and confirm commits that n2 lacks (invariant 5).
func (k *HostKeeper) Confine(ctx context.Context, candidate string) bool {
	list := k.read(ctx)
	_, ours := k.wanted(list)
	return ours && !list.NeedsRestart && k.setQuietly(ctx, list, []string{candidate})
}

// ConfineAnew replaces the only host by the primary on which Pacemaker and the record agree.
//
// Example: n3 names only n2, which is lost in turn. n3 cannot write its list when n4 is promoted. It would ask n2 for
// ever whether it may follow, and so would stay halted.
func (k *HostKeeper) ConfineAnew(ctx context.Context) {
	list := k.read(ctx)
	if len(list.Hosts) != 1 || k.Conf.RemotePrimary != "" {
		return
	}
	r, err := k.Records.ReadBriefly(ctx)
	if err != nil || r == nil {
		return
	}
	primary := r.LastToldToPromote()
	if primary == list.Hosts[0] || primary == k.Req.Node() {
		return
	}
	k.readNodes(ctx)
	promoted, _ := k.Peers.Promoted(ctx, timing.StandbyQueryTimeout)
	if slices.Contains(promoted, primary) && k.Confine(ctx, primary) {
		k.Log.Infof("the host in primary_conninfo is now %s, instead of %s", primary, list.Hosts[0])
	}
}

func (k *HostKeeper) read(ctx context.Context) hostlist.List {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	list, err := k.DB.Hosts(ctx)
	if err != nil {
		k.Log.Debugf("the hosts in primary_conninfo are not known: %v", err)
	}
	return list
}

func (k *HostKeeper) readNodes(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	_, _ = k.Nodes.Recent(ctx) // without an answer the last one holds
}

// wanted returns the other nodes, in the list's order as far as it has them. ours is false for a list of other hosts
// than nodes, such as their names in another network.
//
// The nodes are those of the CIB, even if they have not joined. A new node is thus listed before it can be promoted,
// and the joins of a new cluster change nothing.
func (k *HostKeeper) wanted(list hostlist.List) (hosts []string, ours bool) {
	var nodes []string
	for _, n := range k.Nodes.Last() {
		nodes = append(nodes, n.Name)
	}
	if len(list.Hosts) == 0 || !slices.Contains(nodes, k.Req.Node()) {
		// The state file may be lost. The candidate is a node all the same, and must come before the old primary.
		return list.Hosts, slices.Contains(list.Hosts, k.Req.Transition().Candidate)
	}
	known := slices.Concat(nodes, k.State.Get().ListedNodes)
	ours = slices.ContainsFunc(list.Hosts, func(host string) bool { return slices.Contains(known, host) })
	return withFirst(hostlist.OfNodes(nodes, k.Req.Node()), list.Hosts...), ours
}

// withFirst returns hosts in another order: those that are among first begin it.
func withFirst(hosts []string, first ...string) (ordered []string) {
	for _, host := range slices.Concat(first, hosts) {
		if slices.Contains(hosts, host) && !slices.Contains(ordered, host) {
			ordered = append(ordered, host)
		}
	}
	return ordered
}

// set makes hosts the list, and reports whether they are.
func (k *HostKeeper) set(ctx context.Context, list hostlist.List, hosts []string) bool {
	done := k.setQuietly(ctx, list, hosts)
	if done && !list.Has(hosts) {
		k.Log.Infof("the hosts in primary_conninfo are now %s, instead of %s", strings.Join(hosts, ","),
			strings.Join(list.Hosts, ","))
	}
	return done
}

// setQuietly is set for a change for which clients may wait: logging starts a program.
func (k *HostKeeper) setQuietly(ctx context.Context, list hostlist.List, hosts []string) bool {
	if !slices.Equal(hosts, list.Hosts) {
		ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
		defer cancel()
		if err := k.DB.SetHosts(ctx, hosts); err != nil {
			k.Log.Warnf("the hosts in primary_conninfo are not changed to %s: %v", strings.Join(hosts, ","), err)
			return false
		}
	}
	k.State.Update(func(st *HostsState) { st.ListedNodes = slices.Sorted(slices.Values(hosts)) })
	return true
}
