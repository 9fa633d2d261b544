// Package clients tells the other nodes which connections the virtual IPs have, so that the next node of an address can
// reset them. Package virtualip does that.
package clients

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/virtualip"
)

// Each write starts a process for each other node, and Pacemaker logs it on all nodes. So a list is written once in
// writeInterval on average, and a few times in a row after a quiet time.
const (
	writeInterval = 5 * time.Second
	writeBurst    = 5 * writeInterval
)

// State is the Publisher's part of the state file.
type State struct {
	Clients map[string]addressState `json:"clients,omitempty"` // by the virtual IP's resource
}

type addressState struct {
	Seen        string        `json:"seen,omitempty"` // the connections at the last monitor
	Published   string        `json:"published,omitempty"`
	PublishedOn string        `json:"on,omitempty"` // the nodes, and the standbys that were ready; empty after an error
	PublishedAt time.Time     `json:"at,omitzero"`
	Debt        time.Duration `json:"debt,omitempty"` // each write adds writeInterval, and waiting pays it off
}

// Publisher publishes the connections in the primary's monitor.
type Publisher struct {
	action.Env
	State    state.Section[State]
	Launcher *background.Launcher
	Dir      *state.Dir
}

// Monitor starts no process unless a new connection has lasted since the previous monitor, the nodes have changed, or a
// list is due for renewal. A node that was away has lost the attribute, so the standbys that are ready count, too.
func (p *Publisher) Monitor(ctx context.Context, addresses []crm.Address, nodes, ready []string) {
	before, now := p.State.Get().Clients, map[string]addressState{}
	for _, address := range addresses {
		if st := p.monitor(ctx, address, before[address.Resource], nodes, ready); st != (addressState{}) {
			now[address.Resource] = st
		}
	}
	if !maps.Equal(before, now) {
		p.State.Update(func(st *State) { st.Clients = now })
	}
}

// Reset has the lists written again.
func (p *Publisher) Reset() { p.State.Update(func(st *State) { st.Clients = nil }) }

func (p *Publisher) monitor(
	ctx context.Context, address crm.Address, st addressState, nodes, ready []string,
) addressState {
	established, err := p.Host.Connections(address.IP)
	if err != nil {
		if !system.Within(p.Host, st.PublishedAt, timing.RepublishInterval) {
			st.PublishedAt = p.Host.Now()
			p.Log.Warnf("after a failover, the clients of %s will not be reset: %v", address.Resource, err)
		}
		return st
	}

	// A connection that ends within a monitor's interval is not worth a write: it would be gone before it is known.
	lasting := established.String()
	if seen := st.Seen; lasting != seen {
		st.Seen, lasting = lasting, among(established, virtualip.ParseConnections(seen)).String()
	}
	on, now := strings.Join(slices.Concat(nodes, ready), " "), p.Host.Now()
	isDue := st.Published != "" &&
		(st.PublishedOn != on || !system.Within(p.Host, st.PublishedAt, timing.RepublishInterval))
	debt := max(0, st.Debt-now.Sub(st.PublishedAt).Abs())
	if debt > writeBurst || !isDue && !addsTo(lasting, st.Published) {
		return st
	}
	st.Published, st.PublishedOn, st.PublishedAt, st.Debt = lasting, on, now, debt+writeInterval
	if err := p.write(ctx, address, virtualip.Published(address.IP, now, lasting), nodes); err != nil {
		st.PublishedOn = ""
		p.Log.Infof("the other nodes are told later which connections %s has: %v", address.Resource, err)
	}
	p.StoreLater(ctx)
	return st
}

// write leaves out this node, whose attributes are lost with it. So its own attribute keeps the list of the previous
// primary, however late the address starts here.
func (p *Publisher) write(ctx context.Context, address crm.Address, value string, nodes []string) error {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	return parallel.Each(action.Without(nodes, p.Req.Node()), func(node string) error {
		return p.CRM.SetPrivate(ctx, node, virtualip.ClientsAttribute(address.Resource), value)
	})
}

// among returns the connections that both lists have.
func among(list, other virtualip.Connections) virtualip.Connections {
	return slices.DeleteFunc(slices.Clone(list), func(c virtualip.Connection) bool { return !other.Has(c) })
}

// addsTo reports whether a list has a connection that the published list lacks. One that has ended does no harm there.
func addsTo(list, published string) bool {
	if list == published {
		return false
	}
	connections := virtualip.ParseConnections(list)
	return len(among(connections, virtualip.ParseConnections(published))) < len(connections)
}
