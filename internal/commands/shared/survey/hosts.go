package survey

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/runner"
)

// Resolved are the IP addresses of host names, as this node resolves them. A name without an answer is compared by its
// spelling.
type Resolved map[string]maybe.Result[[]netip.Addr]

func (r Resolved) addressesOf(host string) []netip.Addr {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a.Unmap().WithZone("")}
	}
	if found, err := r[host].Get(); err == nil {
		return found
	}
	return nil
}

// Same reports whether two hosts have the same name, or share an address.
func (r Resolved) Same(a, b string) bool {
	return strings.EqualFold(a, b) || remote.ShareAddress(r.addressesOf(a), r.addressesOf(b))
}

// Among reports whether a host is the same as one of several.
func (r Resolved) Among(hosts []string, host string) bool {
	return slices.ContainsFunc(hosts, func(other string) bool { return r.Same(host, other) })
}

// With returns a copy that also has these hosts, as far as they resolve in time.
func (r Resolved) With(ctx context.Context, wait time.Duration, hosts []string) Resolved {
	ctx, cancel := runner.WithTimeout(ctx, wait)
	defer cancel()
	missing := slices.DeleteFunc(slices.Clone(hosts), func(host string) bool {
		return host == "" || len(r.addressesOf(host)) > 0
	})
	all := Resolved{}
	maps.Copy(all, r)
	maps.Copy(all, OfEach(missing, func(host string) maybe.Result[[]netip.Addr] {
		return maybe.Of(remote.LookupHost(ctx, host))
	}))
	return all
}

// Resolve adds these hosts and the cluster's own to s.Resolved. If all are spelled as in the CIB, nothing is looked up.
func (s *Survey) Resolve(ctx context.Context, wait time.Duration, hosts ...string) {
	own := s.ownHosts()
	if slices.ContainsFunc(hosts, func(host string) bool { return host != "" && !slices.Contains(own, host) }) {
		s.Resolved = s.Resolved.With(ctx, wait, slices.Concat(hosts, own))
	}
}

// VirtualIPs returns the addresses that go with the primary.
func (s *Survey) VirtualIPs() []string { return s.CIB.Addresses(s.CIB.Followers(s.Resource)) }

func (s *Survey) ownHosts() []string { return slices.Concat(s.CIB.NodeNames, s.VirtualIPs()) }

// IsOwnHost reports whether a host is a node of this cluster, or an address that goes with its primary.
func (s *Survey) IsOwnHost(host string) bool { return s.Resolved.Among(s.ownHosts(), host) }

// NodeAt returns the node that a host stands for; empty if there is none. A virtual IP stands for no node.
func (s *Survey) NodeAt(host string) string {
	if slices.Contains(s.CIB.NodeNames, host) {
		return host
	}
	n := slices.IndexFunc(s.CIB.NodeNames, func(node string) bool { return s.Resolved.Same(node, host) })
	if n < 0 || s.Resolved.Among(s.VirtualIPs(), host) {
		return ""
	}
	return s.CIB.NodeNames[n]
}

// senders returns the hosts from which the standbys that have answered receive WAL.
func (s *Survey) senders() (hosts []string) {
	for _, node := range s.NodeNames() {
		if r := s.ReportOf(node); r != nil && r.Receiver != nil {
			hosts = append(hosts, r.Receiver.Host)
		}
	}
	return hosts
}
