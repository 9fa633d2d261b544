package conninfo

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"

	"pgsqlms/internal/sys/names"
)

// AsPrimary returns the settings with which this standby would connect to a node that has become the primary. They lead
// to the node's address, but keep the host that the password file and the server's certificate are for.
//
// found is false unless the node is one of the hosts, or is in the network of the only one, the virtual IP.
func (c Conninfo) AsPrimary(ctx context.Context, node string) (at Conninfo, found bool) {
	own, _ := names.Default.Lookup(ctx, node) // a name that does not resolve matches nothing
	hosts := strings.Split(c.Host(), ",")
	for n, host := range hosts {
		theirs, _ := names.Default.Lookup(ctx, host)
		for _, a := range own {
			if slices.ContainsFunc(theirs, func(b netip.Addr) bool {
				return a == b || len(hosts) == 1 && inOneNetwork(a, b)
			}) {
				at = c.At(cmp.Or(listEntry(c.values["host"], n), host))
				at.values["hostaddr"], at.values["port"] = a.String(), listEntry(c.values["port"], n)
				return at, true
			}
		}
	}
	return at, false
}

// listEntry returns an entry of a list of hosts or ports. A single port is for all hosts.
func listEntry(list string, n int) string {
	entries := strings.Split(list, ",")
	return entries[min(n, len(entries)-1)]
}

// inOneNetwork reports whether two addresses are in the network of one of this machine's interfaces.
func inOneNetwork(a, b netip.Addr) bool {
	own, _ := names.OwnNetworks() // without them no network is known
	return slices.ContainsFunc(own, func(network netip.Prefix) bool {
		return network.Contains(a.Unmap().WithZone("")) && network.Contains(b.Unmap().WithZone(""))
	})
}
