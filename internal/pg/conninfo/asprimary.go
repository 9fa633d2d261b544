package conninfo

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// AsPrimary returns the settings with which this standby would connect to a node that has become the primary. They lead to the node's
// address, but keep the host that the password file and the server's certificate are for.
//
// sameNetwork reports whether the server sees the same source address as it would then. Otherwise other rules of pg_hba.conf may apply.
func (c Conninfo) AsPrimary(ctx context.Context, node string) (at Conninfo, sameNetwork bool, err error) {
	own, err := net.DefaultResolver.LookupNetIP(ctx, "ip", node)
	if err != nil {
		return at, false, err
	}
	hosts := strings.Split(c.Host(), ",")
	entry, address := 0, own[0]
	for n, host := range hosts {
		found, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", host) // a host that does not resolve leads to no node
		match := slices.IndexFunc(own, func(a netip.Addr) bool {
			return slices.ContainsFunc(found, func(b netip.Addr) bool { return a.Unmap() == b.Unmap() || len(hosts) == 1 && inOneNetwork(a, b) })
		})
		if match >= 0 {
			entry, address, sameNetwork = n, own[match], true
			break
		}
	}
	at = c.At(cmp.Or(listEntry(c.values["host"], entry), hosts[entry], node))
	at.values["hostaddr"], at.values["port"] = address.Unmap().String(), listEntry(c.values["port"], entry)
	return at, sameNetwork, nil
}

// listEntry returns an entry of a list of hosts or ports. A single port is for all hosts.
func listEntry(list string, n int) string {
	entries := strings.Split(list, ",")
	return entries[min(n, len(entries)-1)]
}

// inOneNetwork reports whether two addresses are in the network of one of this machine's interfaces.
func inOneNetwork(a, b netip.Addr) bool {
	addresses, _ := net.InterfaceAddrs() // without them no network is known
	return slices.ContainsFunc(addresses, func(one net.Addr) bool {
		network, is := one.(*net.IPNet)
		return is && network.Contains(a.AsSlice()) && network.Contains(b.AsSlice())
	})
}
