package virtualip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"pgsqlms/internal/ocf"
)

var errAbsent = errors.New("this node does not have the address")

// forever is the lifetime of an address that does not expire.
const forever = min(math.MaxUint32, math.MaxInt)

// list reads a table of the kernel for the family of ip. It reads again if the table has changed meanwhile, since entries may be missing then.
func list[T any](ctx context.Context, ip netip.Addr, read func(netlink.Link, int) ([]T, error)) ([]T, error) {
	family := netlink.FAMILY_V6
	if ip.Is4() {
		family = netlink.FAMILY_V4
	}
	for {
		if all, err := read(nil, family); !errors.Is(err, netlink.ErrDumpInterrupted) || ctx.Err() != nil {
			return all, err
		}
	}
}

// assignments returns where this node has an address, with any prefix.
func assignments(ctx context.Context, ip netip.Addr) ([]netlink.Addr, error) {
	all, err := list(ctx, ip, netlink.AddrList)
	if err != nil {
		return nil, fmt.Errorf("the addresses of this node cannot be read: %w", err)
	}
	return slices.DeleteFunc(all, func(a netlink.Addr) bool { return a.IPNet == nil || !a.IP.Equal(ip.AsSlice()) }), nil
}

// holder returns the interface that has an address, or errAbsent.
func holder(ctx context.Context, ip netip.Addr) (*net.Interface, error) {
	found, err := assignments(ctx, ip)
	if len(found) == 0 {
		return nil, cmp.Or(err, errAbsent)
	}
	link, err := net.InterfaceByIndex(found[0].LinkIndex)
	if err == nil && link.Flags&net.FlagUp == 0 {
		err = &ocf.Error{Code: ocf.ErrGeneric, Text: fmt.Sprintf("interface %s of %s is down, expected up", link.Name, ip), Help: "bring the interface up"}
	}
	return link, err
}

// directRoute returns the route to the network of an address: the one with the longest prefix, and then the lowest metric.
func directRoute(ctx context.Context, ip netip.Addr) (netlink.Route, error) {
	routes, err := list(ctx, ip, netlink.RouteList)
	if err != nil {
		return netlink.Route{}, fmt.Errorf("the routes of this node cannot be read: %w", err)
	}
	routes = slices.DeleteFunc(routes, func(r netlink.Route) bool { return !isDirect(r) || !r.Dst.Contains(ip.AsSlice()) })
	if len(routes) == 0 {
		return netlink.Route{}, &ocf.Error{
			Code: ocf.ErrGeneric, Text: ip.String() + " is in none of this node's networks, expected an interface in its network",
			Help: "bring that interface up, or correct the parameter ip",
		}
	}
	return slices.MinFunc(routes, func(a, b netlink.Route) int { return cmp.Or(bitsOf(b)-bitsOf(a), a.Priority-b.Priority) }), nil
}

// isDirect reports whether a route leads to a network on one interface, without a gateway.
func isDirect(r netlink.Route) bool {
	return r.Type == unix.RTN_UNICAST && r.LinkIndex != 0 && r.Gw == nil && r.Via == nil && r.Dst != nil && bitsOf(r) > 0
}

func bitsOf(r netlink.Route) int {
	bits, _ := r.Dst.Mask.Size()
	return bits
}

// add adds an address to the interface of its network, and returns that interface.
func add(ctx context.Context, ip netip.Addr, bits int) (*net.Interface, error) {
	route, err := directRoute(ctx, ip)
	if err != nil {
		return nil, err
	}
	address := netlink.Addr{LinkIndex: route.LinkIndex, IPNet: &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(cmp.Or(bits, bitsOf(route)), ip.BitLen())}}
	if ip.Is6() {
		// Duplicate address detection would take a second or more, and the network has its route. With no preferred lifetime, the node's
		// own connections do not come from an address that moves.
		address.Flags, address.ValidLft, address.PreferedLft = unix.IFA_F_NODAD|unix.IFA_F_NOPREFIXROUTE, forever, 0
	}
	if err := netlink.AddrAdd(nil, &address); err != nil {
		return nil, fmt.Errorf("%s cannot be added: %w", address.IPNet, err)
	}
	return net.InterfaceByIndex(route.LinkIndex)
}

// remove removes an address from every interface. The address or its interface may vanish meanwhile.
func remove(ctx context.Context, ip netip.Addr) error {
	found, err := assignments(ctx, ip)
	for _, address := range found {
		if err := netlink.AddrDel(nil, &address); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) && !errors.Is(err, unix.ENODEV) {
			return fmt.Errorf("%s cannot be removed: %w", address.IPNet, err)
		}
	}
	return err
}
