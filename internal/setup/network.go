package setup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"pgsqlms/internal/console"
	"pgsqlms/internal/pg/remote"
)

// network is what this node knows of the addresses in the cluster.
type network struct {
	own []netip.Prefix          // this node's addresses, each with the length of its network's prefix
	of  map[string][]netip.Addr // what the name of each node resolves to
}

// lookAtNetwork resolves the names of the nodes, by which the commands and the standbys reach them.
func (p *planner) lookAtNetwork(ctx context.Context) error {
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return err
	}
	for _, a := range addresses {
		if own, err := netip.ParsePrefix(a.String()); err == nil && !own.Addr().IsLoopback() {
			p.network.own = append(p.network.own, own)
		}
	}
	p.network.of = map[string][]netip.Addr{}
	for _, node := range p.cib.NodeNames {
		found, err := remote.LookupHost(ctx, node)
		for _, a := range found {
			if a.IsGlobalUnicast() {
				p.network.of[node] = append(p.network.of[node], a)
			}
		}
		if err != nil {
			p.refuse("names", "the name "+node+" does not resolve: "+console.FirstLine(err), "an address for each node", "add it to DNS or /etc/hosts")
		}
	}
	return nil
}

// nodes returns the addresses of all nodes, sorted.
func (n network) nodes() []netip.Addr {
	return slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(slices.Collect(maps.Values(n.of))...)), netip.Addr.Compare))
}

// fieldsOf returns the address fields by which pg_hba.conf can name a node.
func (n network) fieldsOf(node string) []string { return append(hostFields(n.of[node]), node) }

func hostFields(addresses []netip.Addr) (fields []string) {
	for _, a := range addresses {
		fields = append(fields, netip.PrefixFrom(a, a.BitLen()).String())
	}
	return fields
}

// subnetOf returns this node's network that has an address. It reports whether there is one.
func (n network) subnetOf(a netip.Addr) (netip.Prefix, bool) {
	at := slices.IndexFunc(n.own, func(own netip.Prefix) bool { return own.Contains(a) })
	if at < 0 {
		return netip.Prefix{}, false
	}
	return n.own[at].Masked(), true
}

func (n network) isNear(a netip.Addr) bool {
	_, near := n.subnetOf(a)
	return near
}

// nodeAddresses returns the address fields of pg_hba.conf that cover all nodes. samenet also covers nodes that are added later.
func (n network) nodeAddresses() []string {
	if !slices.ContainsFunc(n.nodes(), func(a netip.Addr) bool { return !n.isNear(a) }) {
		return []string{"samenet"}
	}
	return hostFields(n.nodes())
}

const checkAddress = "virtual IP"

// place returns a virtual IP with the prefix length of its network, or what is wrong with it.
func (n network) place(a netip.Addr) (netip.Prefix, error) {
	subnet, near := n.subnetOf(a)
	switch {
	case !near:
		return netip.Prefix{}, fmt.Errorf("%s is in none of this node's networks", a)
	case slices.Contains(n.nodes(), a), slices.ContainsFunc(n.own, func(own netip.Prefix) bool { return own.Addr() == a }):
		return netip.Prefix{}, fmt.Errorf("%s is an address of a node", a)
	case a == subnet.Addr(), a.Is4() && !subnet.Contains(a.Next()):
		return netip.Prefix{}, fmt.Errorf("%s is the first or last address of %s", a, subnet)
	}
	return netip.PrefixFrom(a, subnet.Bits()), nil
}

// answerWait is how long a machine in the same network gets to answer.
const answerWait = 500 * time.Millisecond

// checkVirtualIP checks that an address is unused and can be added here, and returns it with its prefix length.
func (p *initPlanner) checkVirtualIP(ctx context.Context, a netip.Addr) netip.Prefix {
	p.checkAgent("IPaddr2", "install the package resource-agents, or resource-agents-base on Ubuntu")
	placed, err := p.network.place(a)
	var proxy netip.Addr
	if err == nil {
		proxy, err = probeAddress(ctx, a, p.layout.port())
	}
	switch {
	case err != nil:
		p.refuse(checkAddress, err.Error(), "an unused address in a network that all nodes are on", "choose another one, or leave out --virtual-ip")
	case proxy.IsValid():
		p.warn(checkAddress, "the gateway "+proxy.String()+" answers for "+a.String()+", as with proxy ARP, so it is not known whether a machine has that address",
			"no answer", "make sure that the address is unused")
	case isUnanswered(a):
		p.pass(checkAddress, "nothing answers at "+placed.String())
	default:
		p.warn(checkAddress, "it is not known whether a machine with a firewall has "+a.String(), "an unanswered request for it in the neighbor table",
			"make sure that the address is unused")
	}
	return placed
}

// probeAddress returns an error if a machine accepts or refuses a TCP connection, or tells its hardware address for it. A machine whose
// firewall drops the connection still does the latter. A gateway may do so for any address, and is returned instead of an error.
func probeAddress(ctx context.Context, a netip.Addr, port string) (proxy netip.Addr, _ error) {
	used, all := fmt.Errorf("another machine answers at %s", a), gateways()
	forgetNeighbor(a)
	for gateway, link := range all { // they answer while the connection waits
		askForNeighbor(gateway, link)
	}
	conn, err := (&net.Dialer{Timeout: answerWait}).DialContext(ctx, "tcp", net.JoinHostPort(a.String(), port))
	if err == nil {
		conn.Close()
	}
	owner, found := ownerOf(a)
	switch _, isGateway := all[a]; {
	case err == nil, errors.Is(err, syscall.ECONNREFUSED), found && isGateway:
		return proxy, used
	case !found:
		return proxy, nil
	}
	for _, gateway := range slices.SortedFunc(maps.Keys(all), netip.Addr.Compare) {
		if hardware, known := ownerOf(gateway); known && hardware == owner {
			return gateway, nil
		}
	}
	return proxy, used
}
