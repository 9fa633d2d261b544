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

// loopback is the index of the interface lo, in every network namespace.
const loopback = 1

func familyOf(ip netip.Addr) int {
	if ip.Is4() {
		return unix.AF_INET
	}
	return unix.AF_INET6
}

// list reads a table of the kernel for the family of ip. It reads again if the table has changed meanwhile, since
// entries may be missing then.
func list[T any](ctx context.Context, ip netip.Addr, read func(netlink.Link, int) ([]T, error)) ([]T, error) {
	for {
		if all, err := read(nil, familyOf(ip)); !errors.Is(err, netlink.ErrDumpInterrupted) || ctx.Err() != nil {
			return all, err
		}
	}
}

// assignments returns where this node has an address, with any prefix. It leaves out a copy on an interface outside the
// address's network, as some load balancers need. An interface can lose its routes and keep the address, so in doubt
// only the loopback is outside.
func assignments(ctx context.Context, ip netip.Addr) ([]netlink.Addr, error) {
	all, err := list(ctx, ip, netlink.AddrList)
	if err != nil {
		return nil, fmt.Errorf("the addresses of this node cannot be read: %w", err)
	}
	routes, err := directRoutes(ctx, ip)
	isOutside := func(index int) bool {
		if len(routes) == 0 || slices.ContainsFunc(routes, func(r netlink.Route) bool { return r.LinkIndex == index }) {
			return index == loopback
		}
		link, err := net.InterfaceByIndex(index)
		return err == nil && link.Flags&net.FlagUp != 0
	}
	return slices.DeleteFunc(all, func(a netlink.Addr) bool {
		return a.IPNet == nil || !a.IP.Equal(ip.AsSlice()) || isOutside(a.LinkIndex)
	}), err
}

// holder returns the interface that has an address, or errAbsent.
func holder(ctx context.Context, ip netip.Addr) (*net.Interface, error) {
	found, err := assignments(ctx, ip)
	if len(found) == 0 {
		return nil, cmp.Or(err, errAbsent)
	}
	return working(found[0].LinkIndex, ip)
}

// directRoutes returns the routes to the networks that an address is in. The kernel's route to a copy of the address is
// none.
func directRoutes(ctx context.Context, ip netip.Addr) ([]netlink.Route, error) {
	routes, err := list(ctx, ip, netlink.RouteList)
	if err != nil {
		return nil, fmt.Errorf("the routes of this node cannot be read: %w", err)
	}
	return slices.DeleteFunc(routes, func(r netlink.Route) bool {
		return !isDirect(r) || !r.Dst.Contains(ip.AsSlice()) || r.LinkIndex == loopback ||
			r.Protocol == unix.RTPROT_KERNEL && bitsOf(r) == ip.BitLen()
	}), nil
}

// place returns the working interface for an address, and the length of its network's prefix. The route with the
// longest prefix decides, and then the lowest metric.
func place(ctx context.Context, ip netip.Addr) (link *net.Interface, bits int, err error) {
	routes, err := directRoutes(ctx, ip)
	if len(routes) == 0 {
		return nil, 0, cmp.Or[error](err, &ocf.Error{
			Code: ocf.ErrGeneric,
			Text: ip.String() + " is in none of this node's networks, expected an interface in its network",
			Help: "bring that interface up, or correct the parameter ip",
		})
	}
	route := slices.MinFunc(routes, func(a, b netlink.Route) int {
		return cmp.Or(bitsOf(b)-bitsOf(a), a.Priority-b.Priority)
	})
	link, err = working(route.LinkIndex, ip)
	return link, bitsOf(route), err
}

// isDirect reports whether a route leads to a network on one interface, without a gateway.
func isDirect(r netlink.Route) bool {
	return r.Type == unix.RTN_UNICAST && r.LinkIndex != 0 && r.Gw == nil && r.Via == nil && r.Dst != nil &&
		bitsOf(r) > 0
}

func bitsOf(r netlink.Route) int {
	bits, _ := r.Dst.Mask.Size()
	return bits
}

// add adds an address to an interface.
func add(link *net.Interface, ip netip.Addr, bits int) error {
	address := netlink.Addr{
		LinkIndex: link.Index, IPNet: &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(bits, ip.BitLen())},
	}
	if ip.Is6() {
		// Duplicate address detection would take a second or more, and the network has its route. With no preferred
		// lifetime, the node's own connections do not come from an address that moves.
		address.Flags, address.ValidLft, address.PreferedLft = unix.IFA_F_NODAD|unix.IFA_F_NOPREFIXROUTE, forever, 0
	}
	if err := netlink.AddrAdd(nil, &address); err != nil {
		return fmt.Errorf("%s cannot be added: %w", address.IPNet, err)
	}
	return nil
}

// remove removes the assignments of an address. The address or its interface may vanish meanwhile.
func remove(ctx context.Context, ip netip.Addr) error {
	found, err := assignments(ctx, ip)
	for _, address := range found {
		if err := netlink.AddrDel(nil, &address); err != nil && !errors.Is(err, unix.EADDRNOTAVAIL) &&
			!errors.Is(err, unix.ENODEV) {
			return fmt.Errorf("%s cannot be removed: %w", address.IPNet, err)
		}
	}
	return err
}
