package remote

import (
	"context"
	"net/netip"
	"slices"

	"pgsqlms/internal/sys/names"
)

// LookupHost returns the IP addresses of a host, in a form that does not depend on how they are spelled.
func LookupHost(ctx context.Context, host string) ([]netip.Addr, error) {
	found, err := names.Default.Lookup(ctx, host)
	for n := range found {
		found[n] = canonical(found[n])
	}
	return found, err
}

// canonical returns an address as the kernel lists its sockets: IPv4 is not mapped to IPv6, and there is no zone.
func canonical(a netip.Addr) netip.Addr { return a.Unmap().WithZone("") }

// ShareAddress reports whether two results of LookupHost stand for the same host.
func ShareAddress(a, b []netip.Addr) bool {
	return slices.ContainsFunc(a, func(one netip.Addr) bool { return slices.Contains(b, one) })
}
