package names

import (
	"context"
	"maps"
	"net/netip"
	"slices"
)

// Links has the addresses of each node's links in Corosync, in their order. An unknown one is the zero value.
type Links map[string][]netip.Addr

// corrected puts Corosync's address first if the answer for another node lacks it, as after a mistake in /etc/hosts.
// Nothing may show such a mistake until that node is promoted, and all commits wait for the standby that cannot find
// it.
//
// Corosync may have a network of its own, which must not get the replication. So its address counts only on a link to
// which the name of a third node leads, and not against an answer in another network of this machine.
func (r *Resolver) corrected(ctx context.Context, host string, a Answer) Answer {
	if r.Links == nil {
		return a
	}
	links := r.Links(ctx)
	own := links[host]
	if !slices.ContainsFunc(own, netip.Addr.IsValid) || linkOf(own, a.Addresses) >= 0 {
		return a
	}
	machine, _ := r.ownNetworks()                                     // without them, a needless correction is likelier
	if machine.HasAny(own...) || machine.hasApart(a.Addresses, own) { // Debian gives its own name a loopback address
		return a
	}
	others := slices.DeleteFunc(slices.Sorted(maps.Keys(links)), func(node string) bool { return node == host })
	answers := r.answers(ctx, others, a.Remembered)
	for _, node := range others {
		if machine.HasAny(links[node]...) { // its own name may lead to all its addresses
			continue
		}
		n := linkOf(links[node], answers[node].Addresses)
		if n < 0 || n >= len(own) || !own[n].IsValid() {
			continue
		}
		a.Addresses = slices.DeleteFunc(a.Addresses, func(given netip.Addr) bool {
			return given.IsLoopback() || slices.ContainsFunc(others, func(other string) bool {
				return slices.Contains(links[other], given)
			})
		})
		a.Addresses, a.Corrected = slices.Insert(a.Addresses, 0, own[n]), true
		break
	}
	return a
}

// answers returns what is known of hosts, without a correction. A name service that has failed is not waited for again.
func (r *Resolver) answers(ctx context.Context, hosts []string, hasFailed bool) map[string]Answer {
	all := map[string]Answer{}
	if hasFailed {
		for _, host := range hosts {
			all[host] = r.remembered(ctx, host)
		}
		return all
	}
	for host, l := range r.startAll(hosts) {
		all[host] = r.answer(ctx, l, host)
	}
	return all
}

// linkOf returns the first link that has one of the addresses, or -1.
func linkOf(links, addresses []netip.Addr) int {
	return slices.IndexFunc(links, func(link netip.Addr) bool { return slices.Contains(addresses, link) })
}

// hasApart reports whether one of a node's addresses is in a network that has none of the node's links.
func (n Networks) hasApart(addresses, links []netip.Addr) bool {
	return slices.ContainsFunc(n, func(network netip.Prefix) bool {
		hasLink := slices.ContainsFunc(links, network.Contains)
		return !hasLink && !network.Addr().IsLoopback() && slices.ContainsFunc(addresses, network.Contains)
	})
}

func (r *Resolver) ownNetworks() (Networks, error) {
	if r.Own != nil {
		return r.Own, nil
	}
	return OwnNetworks()
}
