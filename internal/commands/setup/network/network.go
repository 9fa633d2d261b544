package network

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

	"pgsqlms/internal/pg/remote"
)

// Addresses is what this node knows of the addresses in the cluster.
type Addresses struct {
	Own []netip.Prefix          // this node's addresses, each with the length of its network's prefix
	Of  map[string][]netip.Addr // what the name of each node resolves to
}

// Nodes returns the addresses of all nodes, sorted.
func (n Addresses) Nodes() []netip.Addr {
	return slices.Compact(slices.SortedFunc(slices.Values(slices.Concat(slices.Collect(maps.Values(n.Of))...)),
		netip.Addr.Compare))
}

// FieldsOf returns the address fields by which pg_hba.conf can name a node.
func (n Addresses) FieldsOf(node string) []string { return append(HostFields(n.Of[node]), node) }

func HostFields(addresses []netip.Addr) (fields []string) {
	for _, a := range addresses {
		fields = append(fields, netip.PrefixFrom(a, a.BitLen()).String())
	}
	return fields
}

// subnetOf returns this node's network that has an address. It reports whether there is one.
func (n Addresses) subnetOf(a netip.Addr) (netip.Prefix, bool) {
	at := slices.IndexFunc(n.Own, func(own netip.Prefix) bool { return own.Contains(a) })
	if at < 0 {
		return netip.Prefix{}, false
	}
	return n.Own[at].Masked(), true
}

func (n Addresses) IsNear(a netip.Addr) bool {
	_, near := n.subnetOf(a)
	return near
}

// NodeAddresses returns the address fields of pg_hba.conf that cover all nodes. samenet also covers nodes that are
// added later.
func (n Addresses) NodeAddresses() []string {
	if !slices.ContainsFunc(n.Nodes(), func(a netip.Addr) bool { return !n.IsNear(a) }) {
		return []string{"samenet"}
	}
	return HostFields(n.Nodes())
}

// Place returns a virtual IP with the prefix length of its network, or what is wrong with it.
func (n Addresses) Place(a netip.Addr) (netip.Prefix, error) {
	subnet, near := n.subnetOf(a)
	switch {
	case !near:
		return netip.Prefix{}, fmt.Errorf("%s is in none of this node's networks", a)
	case slices.Contains(n.Nodes(), a),
		slices.ContainsFunc(n.Own, func(own netip.Prefix) bool { return own.Addr() == a }):
		return netip.Prefix{}, fmt.Errorf("%s is an address of a node", a)
	case a == subnet.Addr(), a.Is4() && !subnet.Contains(a.Next()):
		return netip.Prefix{}, fmt.Errorf("%s is the first or last address of %s", a, subnet)
	}
	return netip.PrefixFrom(a, subnet.Bits()), nil
}

// Assignment is an address on a network interface.
type Assignment struct {
	Address   netip.Prefix `json:"address"`
	Interface string       `json:"interface"`
}

// AssignmentOf returns where this machine has an address, or else would put it: on an interface that is in its network.
func AssignmentOf(a netip.Addr) (near Assignment, _ error) {
	links, err := net.Interfaces()
	for _, link := range links {
		addresses, unread := link.Addrs()
		err = errors.Join(err, unread)
		for _, one := range addresses {
			switch own, _ := netip.ParsePrefix(one.String()); {
			case own.Addr() == a:
				return Assignment{own, link.Name}, nil
			case own.Contains(a) && own.Bits() > near.Address.Bits():
				near = Assignment{netip.PrefixFrom(a, own.Bits()), link.Name}
			}
		}
	}
	if err == nil && near.Interface == "" {
		err = fmt.Errorf("%s is in none of this node's networks", a)
	}
	return near, err
}

// answerWait is how long a machine in the same network gets to answer.
const answerWait = 500 * time.Millisecond

// Probe returns an error if a machine accepts or refuses a TCP connection, or tells its hardware address for it. A
// machine whose firewall drops the connection still does the latter. A gateway may do so for any address, and is
// returned instead of an error.
func Probe(ctx context.Context, a netip.Addr, port string) (proxy netip.Addr, _ error) {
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

// SourcesFor returns the addresses from which this node connects to a host that is on this node.
func (n Addresses) SourcesFor(ctx context.Context, host string) (from []netip.Addr) {
	addresses, _ := remote.LookupHost(ctx, host) // the connection reports that error
	for _, a := range addresses {
		// The virtual IP is not the source; see conninfo.Conninfo.At.
		if at := slices.IndexFunc(n.Own, func(own netip.Prefix) bool {
			return own.Contains(a) && own.Addr() != a
		}); at >= 0 && !slices.Contains(n.Nodes(), a) {
			a = n.Own[at].Addr()
		}
		from = append(from, a)
	}
	return from
}

// OfCluster returns this node's networks that have a node or one of the virtual IPs.
func (n Addresses) OfCluster(virtualIPs []netip.Addr) (networks []netip.Prefix) {
	for _, own := range n.Own {
		if slices.ContainsFunc(append(n.Nodes(), virtualIPs...), own.Contains) {
			networks = append(networks, own.Masked())
		}
	}
	return networks
}

// OwnInCluster returns the addresses at which the other nodes reach this one: those of its name, or else those in their
// networks.
func (n Addresses) OwnInCluster(node string) []netip.Addr {
	named := n.ownWhere(func(own netip.Prefix) bool { return slices.Contains(n.Of[node], own.Addr()) })
	if named != nil {
		return named
	}
	return n.OwnBeside(n.Nodes())
}

// OwnBeside returns this node's addresses in the networks of some others.
func (n Addresses) OwnBeside(others []netip.Addr) []netip.Addr {
	return n.ownWhere(func(own netip.Prefix) bool { return slices.ContainsFunc(others, own.Contains) })
}

// OwnNear returns this node's addresses in these networks. One that stands for all addresses names none.
func (n Addresses) OwnNear(networks []netip.Prefix) []netip.Addr {
	return n.ownWhere(func(own netip.Prefix) bool {
		return slices.ContainsFunc(networks, func(one netip.Prefix) bool { return one.Bits() > 0 && one.Overlaps(own) })
	})
}

func (n Addresses) ownWhere(matches func(netip.Prefix) bool) (found []netip.Addr) {
	for _, own := range n.Own {
		if own.Addr().IsGlobalUnicast() && matches(own) {
			found = append(found, own.Addr())
		}
	}
	return found
}
