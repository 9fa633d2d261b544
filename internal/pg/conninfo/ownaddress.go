package conninfo

import (
	"context"
	"net"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// fromOwnAddress connects to another node as a standby here would. If the primary runs, its address is here as well, and the
// kernel may take that for where a connection comes from; for IPv6 it does so as a rule. The others then see the primary's
// address, which pg_hba.conf is to keep out.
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

// ownAddress returns what a connection to an address is to come from; nil if the kernel chooses well, or has no choice.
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
	away, err := net.DefaultResolver.LookupHost(ctx, moving)
	if err != nil || !slices.Contains(away, chosen.IP.String()) {
		return nil
	}
	return otherLocalAddress(chosen.IP, away)
}

// otherLocalAddress is another address of the same interface and network.
func otherLocalAddress(chosen net.IP, away []string) net.IP {
	links, err := net.Interfaces()
	if err != nil {
		return nil
	}
	for _, link := range links {
		addresses, err := link.Addrs()
		if err != nil || !slices.ContainsFunc(addresses, func(a net.Addr) bool { return strings.HasPrefix(a.String(), chosen.String()+"/") }) {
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
