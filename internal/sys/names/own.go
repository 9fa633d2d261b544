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

// Sources returns the addresses from which the machine connects to others, in order: the first one in each network.
// A virtual IP is added later, and a host route has no neighbors.
func (n Networks) Sources() (sources []netip.Addr) {
	for i, own := range n {
		isFirst := !slices.ContainsFunc(n[:i], func(earlier netip.Prefix) bool { return earlier.Contains(own.Addr()) })
		if isFirst && own.Addr().IsGlobalUnicast() && !own.IsSingleIP() {
			sources = append(sources, own.Addr())
		}
	}
	slices.SortFunc(sources, netip.Addr.Compare)
	return sources
}

// HasAny reports whether the machine has one of the addresses.
func (n Networks) HasAny(addresses ...netip.Addr) bool {
	return slices.ContainsFunc(n, func(own netip.Prefix) bool { return slices.Contains(addresses, own.Addr()) })
}
