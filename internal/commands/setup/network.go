package setup

import (
	"context"
	"net"
	"net/netip"
	"slices"

	"pgsqlms/internal/commands/setup/network"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/virtualip"
)

// LookAtNetwork resolves the names of the nodes, by which the commands and the standbys reach them.
func (p *Planner) LookAtNetwork(ctx context.Context) error {
	own, err := names.OwnNetworks()
	if err != nil {
		return err
	}
	p.network.Own = slices.DeleteFunc(own, func(network netip.Prefix) bool { return network.Addr().IsLoopback() })
	p.network.Of = map[string][]netip.Addr{}
	for _, node := range p.CIB.NodeNames {
		for _, a := range p.Resolve(ctx, node) {
			if a.IsGlobalUnicast() {
				p.network.Of[node] = append(p.network.Of[node], a.WithZone(""))
			}
		}
	}
	return nil
}

const AddressCheck = "virtual IP"

// checkVirtualIP checks that an address is unused and can be added here, and returns it with its prefix length.
func (p *initPlanner) checkVirtualIP(ctx context.Context, a netip.Addr) netip.Prefix {
	placed, err := p.network.Place(a)
	var proxy netip.Addr
	if err == nil {
		proxy, err = network.Probe(ctx, a, p.Layout.PortText())
	}
	switch {
	case err != nil:
		p.Checks.Fail(AddressCheck, "", err.Error(), "an unused address in a network that all nodes are on",
			"choose another one, or leave out --virtual-ip")
	case proxy.IsValid():
		p.Checks.Warn(AddressCheck, "", "the gateway "+proxy.String()+" answers for "+a.String()+
			", as with proxy ARP, so it is not known whether a machine has that address",
			"no answer", "make sure that the address is unused")
	case network.IsUnanswered(a):
		p.Checks.Pass(AddressCheck, "", "nothing answers at "+placed.String())
	default:
		p.Checks.Warn(AddressCheck, "", "it is not known whether a machine with a firewall has "+a.String(),
			"an unanswered request for it in the neighbor table",
			"make sure that the address is unused")
	}
	return placed
}

// chooseIPAgent returns the agent for a new virtual IP: ours, unless it is not installed or could not announce the
// address.
func (p *initPlanner) chooseIPAgent(a netip.Addr) string {
	place, _ := network.AssignmentOf(a) // checkVirtualIP refuses an address without an interface
	link, err := net.InterfaceByName(place.Interface)
	if err == nil && virtualip.CanAnnounce(link) && datadir.CheckExecutable(p.Root+agentDir+crm.AddressType) == nil {
		return crm.AddressType
	}
	p.checkAgent(crm.IPaddr2, "install the package resource-agents, or resource-agents-base on Ubuntu")
	return crm.IPaddr2
}

// admitVirtualIPs checks that this node has our agent for the virtual IPs that use it. Pacemaker may have probed them
// before it was installed.
func (p *Planner) admitVirtualIPs() {
	for _, name := range p.CIB.MandatoryFollowers(p.Primitive) {
		if p.CIB.TypeOf(name) == crm.AddressType {
			p.checkAgent(crm.AddressType, "install the package pgsqlms")
			p.addCleanup(name)
		}
	}
}
