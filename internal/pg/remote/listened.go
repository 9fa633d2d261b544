package remote

import (
	"context"
	"net/netip"
	"slices"
	"strings"
)

// Listened are the entries of listen_addresses.
type Listened []string

// ParseListened splits a value of listen_addresses.
func ParseListened(value string) (l Listened) {
	for entry := range strings.SplitSeq(value, ",") {
		if entry = strings.Trim(entry, "\" \t"); entry != "" {
			l = append(l, entry)
		}
	}
	return l
}

func (l Listened) String() string { return strings.Join(l, ",") }

// IsOnlyLoopback reports whether no other machine can connect.
func (l Listened) IsOnlyLoopback() bool {
	return !slices.ContainsFunc(l, func(entry string) bool {
		address, _ := netip.ParseAddr(entry)
		return !strings.EqualFold(entry, "localhost") && !address.IsLoopback()
	})
}

// HasWildcardFor reports whether an entry stands for all addresses of that family. "::" is not for IPv4, because
// PostgreSQL sets IPV6_V6ONLY.
func (l Listened) HasWildcardFor(a netip.Addr) bool {
	return slices.ContainsFunc(l, func(entry string) bool {
		address, _ := netip.ParseAddr(entry)
		return IsWildcard(entry) && (!address.IsValid() || address.Is4() == a.Is4())
	})
}

// IsWildcard reports whether an entry of listen_addresses stands for all addresses, or for all of one family.
func IsWildcard(entry string) bool {
	address, _ := netip.ParseAddr(entry)
	return entry == "*" || address.IsUnspecified()
}

// Covers reports whether a server with these entries listens at an address.
func (l Listened) Covers(ctx context.Context, a netip.Addr) bool {
	return l.HasWildcardFor(a) || slices.ContainsFunc(l, func(entry string) bool {
		return slices.Contains(AddressesOf(ctx, entry), a)
	})
}

// Lacks reports whether the entries are known not to cover an address. It looks no name up.
func (l Listened) Lacks(address string) bool {
	a, err := netip.ParseAddr(address)
	return err == nil && !l.HasWildcardFor(a) && !slices.ContainsFunc(l, func(entry string) bool {
		listed, isName := netip.ParseAddr(entry)
		return listed == a || isName != nil && entry != "localhost"
	})
}

// With returns the entries, and those of the addresses that they do not cover.
func (l Listened) With(ctx context.Context, addresses ...netip.Addr) Listened {
	for _, a := range addresses {
		if !l.Covers(ctx, a) {
			l = append(slices.Clip(l), a.String())
		}
	}
	return l
}

// AddressesOf returns what an entry of listen_addresses stands for: none for "*", or for a name that does not resolve.
func AddressesOf(ctx context.Context, entry string) []netip.Addr {
	switch a, err := netip.ParseAddr(entry); {
	case err == nil:
		return []netip.Addr{a}
	case entry == "*":
		return nil
	}
	found, _ := LookupHost(ctx, entry)
	return found
}
