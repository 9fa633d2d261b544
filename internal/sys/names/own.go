package names

import (
	"net"
	"net/netip"
	"slices"
)

// Networks are a machine's addresses, each with the length of its network's prefix.
type Networks []netip.Prefix

// OwnNetworks returns those of this machine's interfaces.
func OwnNetworks() (own Networks, err error) {
	addresses, err := net.InterfaceAddrs()
	for _, a := range addresses {
		if network, err := netip.ParsePrefix(a.String()); err == nil {
			own = append(own, network)
		}
	}
	return own, err
}

// Addresses returns the addresses without their prefix lengths.
func (n Networks) Addresses() (addresses []netip.Addr) {
	for _, network := range n {
		addresses = append(addresses, network.Addr())
	}
	return addresses
}

// Reachable returns the addresses that other machines can see, in order, and without the given ones.
func (n Networks) Reachable(without []netip.Addr) []netip.Addr {
	addresses := slices.DeleteFunc(n.Addresses(), func(a netip.Addr) bool {
		return !a.IsGlobalUnicast() || slices.Contains(without, a)
	})
	slices.SortFunc(addresses, netip.Addr.Compare)
	return addresses
}

// HasAny reports whether the machine has one of the addresses.
func (n Networks) HasAny(addresses ...netip.Addr) bool {
	return slices.ContainsFunc(n, func(own netip.Prefix) bool { return slices.Contains(addresses, own.Addr()) })
}
