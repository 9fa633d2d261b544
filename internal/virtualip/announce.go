package virtualip

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"pgsqlms/internal/sys/runner"
)

// An announcement can be lost, so it is repeated, after pauses that double.
const (
	repetitions = 4
	firstPause  = 200 * time.Millisecond
)

// repeatAnnouncement announces an address again, but only while this node has it: after a stop, that would draw the
// clients from its new node.
func repeatAnnouncement(ctx context.Context, ip netip.Addr) error {
	for i := range repetitions {
		if err := runner.Pause(ctx, firstPause<<i); err != nil {
			return err
		}
		link, err := holder(ctx, ip)
		if err != nil {
			return err
		}
		_ = announce(link, ip) // the start has reported a lasting error
	}
	return nil
}

// CanAnnounce reports whether the agent can announce an address on an interface, which takes Ethernet.
func CanAnnounce(link *net.Interface) bool { return len(link.HardwareAddr) == 6 }

// announce has the neighbors replace the hardware address that they have cached for an address.
func announce(link *net.Interface, ip netip.Addr) error {
	switch {
	case !CanAnnounce(link):
		return errors.New("the interface has no Ethernet address")
	case ip.Is4():
		return sendARP(link, ip)
	}
	return sendAdvertisement(link, ip)
}

const socketFlags = unix.SOCK_CLOEXEC | unix.SOCK_NONBLOCK

// sendARP broadcasts an ARP announcement (RFC 5227, 2.3).
func sendARP(link *net.Interface, ip netip.Addr) error {
	socket, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|socketFlags, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	header := []byte{0, 1, 8, 0, 6, 4, 0, 1} // Ethernet, IPv4, the lengths of their addresses, a request
	return unix.Sendto(socket, slices.Concat(header, []byte(link.HardwareAddr), ip.AsSlice(), make([]byte, 6),
		ip.AsSlice()), 0, &unix.SockaddrLinklayer{
		Protocol: binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ARP)),
		Ifindex:  link.Index, Halen: 6, Addr: [8]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff},
	})
}

// sendAdvertisement sends an unsolicited neighbor advertisement to all nodes (RFC 4861, 4.4 and 7.2.6).
func sendAdvertisement(link *net.Interface, ip netip.Addr) error {
	socket, err := unix.Socket(unix.AF_INET6, unix.SOCK_RAW|socketFlags, unix.IPPROTO_ICMPV6)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	if err := unix.SetsockoptInt(socket, unix.IPPROTO_IPV6, unix.IPV6_MULTICAST_HOPS, 255); err != nil {
		// receivers drop any other
		return err
	}
	header := []byte{136, 0, 0, 0, 0x20, 0, 0, 0} // the type, a checksum that the kernel fills in, the flag Override
	option := []byte{2, 1}                        // the target's link-layer address, in one unit of 8 bytes
	return unix.Sendto(socket, slices.Concat(header, ip.AsSlice(), option, []byte(link.HardwareAddr)), 0,
		&unix.SockaddrInet6{Addr: netip.IPv6LinkLocalAllNodes().As16(), ZoneId: uint32(link.Index)})
}
