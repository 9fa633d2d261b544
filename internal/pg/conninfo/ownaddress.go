package conninfo

import (
	"context"
	"net"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/sys/names"
)

// fromOwnAddress wraps dial so that connections come from this node's own address, as a standby's would. The primary's
// node also has the virtual IP, and the kernel may choose it as the source address; with IPv6 it usually does. The
// other node's pg_hba.conf should reject that address.
func fromOwnAddress(dial pgconn.DialFunc, moving string) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if network == "unix" {
			return dial(ctx, network, address)
		}
		if own := ownAddress(ctx, address, moving); own != nil {
			return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: own}}).DialContext(ctx, network, address)
		}
		return dial(ctx, network, address)
	}
}

// ownAddress returns the source address to use for a connection to address; nil if the kernel's choice is fine or there
// is no other.
func ownAddress(ctx context.Context, address, moving string) net.IP {
	probe, err := (&net.Dialer{}).DialContext(ctx, "udp", address) // sends nothing
	if err != nil {
		return nil
	}
	probe.Close()
	chosen, ok := probe.LocalAddr().(*net.UDPAddr)
	if !ok {
		return nil
	}
	away, err := names.Default.LookupHost(ctx, moving)
	if err != nil || !slices.Contains(away, chosen.IP.String()) {
		return nil
	}
	return otherLocalAddress(chosen.IP, away)
}

// otherLocalAddress returns another address on the same interface and network as chosen, excluding those in away.
func otherLocalAddress(chosen net.IP, away []string) net.IP {
	links, err := net.Interfaces()
	if err != nil {
		return nil
	}
	for _, link := range links {
		addresses, err := link.Addrs()
		if err != nil || !slices.ContainsFunc(addresses, func(a net.Addr) bool {
			return strings.HasPrefix(a.String(), chosen.String()+"/")
		}) {
			continue
		}
		for _, a := range addresses {
			own, is := a.(*net.IPNet)
			if is && own.Contains(chosen) && !slices.Contains(away, own.IP.String()) {
				return own.IP
			}
		}
	}
	return nil
}
