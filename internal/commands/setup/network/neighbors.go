package network

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// neighbor is an entry of the kernel's neighbor table, which has the answers to ARP and to IPv6's neighbor discovery.
// See rtnetlink(7).
type neighbor struct {
	state   uint16 // a NUD_ constant
	message []byte // the ndmsg and its attributes
}

// hasOwner reports whether a hardware address is known for the entry.
func (n neighbor) hasOwner() bool {
	return n.state&(unix.NUD_REACHABLE|unix.NUD_STALE|unix.NUD_DELAY|unix.NUD_PROBE|unix.NUD_PERMANENT) != 0
}

// IsUnanswered reports whether the kernel has asked for an address, and has no answer.
func IsUnanswered(a netip.Addr) bool {
	return slices.ContainsFunc(neighborsAt(a), func(n neighbor) bool {
		return n.state&(unix.NUD_INCOMPLETE|unix.NUD_FAILED) != 0
	})
}

// neighborsAt returns the entries for an address; none if the table cannot be read.
func neighborsAt(a netip.Addr) (found []neighbor) {
	table, _ := syscall.NetlinkRIB(unix.RTM_GETNEIGH, unix.AF_UNSPEC)
	messages, _ := syscall.ParseNetlinkMessage(table)
	for _, m := range messages {
		var head unix.NdMsg
		size, err := binary.Decode(m.Data, binary.NativeEndian, &head)
		if err == nil && m.Header.Type == unix.RTM_NEWNEIGH &&
			slices.Equal(attributeIn(m.Data[size:], unix.NDA_DST), a.AsSlice()) {
			found = append(found, neighbor{state: head.State, message: m.Data})
		}
	}
	return found
}

// ownerOf returns the hardware address that has answered for an address. It reports whether there is one.
func ownerOf(a netip.Addr) (string, bool) {
	for _, n := range neighborsAt(a) {
		if n.hasOwner() {
			return string(attributeIn(n.message[unix.SizeofNdMsg:], unix.NDA_LLADDR)), true
		}
	}
	return "", false
}

// gateways returns the gateways of this node's routes, each with the index of its interface; none if the routes cannot
// be read.
func gateways() map[netip.Addr]int32 {
	table, _ := syscall.NetlinkRIB(unix.RTM_GETROUTE, unix.AF_UNSPEC)
	messages, _ := syscall.ParseNetlinkMessage(table)
	found := map[netip.Addr]int32{}
	for _, m := range messages {
		var link int32
		attributes := m.Data[min(unix.SizeofRtMsg, len(m.Data)):]
		_, err := binary.Decode(attributeIn(attributes, unix.RTA_OIF), binary.NativeEndian, &link)
		if gateway, has := netip.AddrFromSlice(attributeIn(attributes, unix.RTA_GATEWAY)); has && err == nil {
			found[gateway] = link
		}
	}
	return found
}

// attributeIn returns the value of one of a message's attributes; nil if it is missing.
func attributeIn(attributes []byte, kind uint16) []byte {
	for {
		var head unix.RtAttr
		size, err := binary.Decode(attributes, binary.NativeEndian, &head)
		padded := (int(head.Len) + unix.RTA_ALIGNTO - 1) &^ (unix.RTA_ALIGNTO - 1)
		if err != nil || int(head.Len) < size || padded > len(attributes) {
			return nil
		}
		if head.Type == kind {
			return attributes[size:head.Len]
		}
		attributes = attributes[padded:]
	}
}

// forgetNeighbor removes what the kernel has learned about an address, so that it asks again. An entry outlives the
// owner of its address. If it cannot be removed, the address counts as used.
func forgetNeighbor(a netip.Addr) {
	for _, n := range slices.DeleteFunc(neighborsAt(a), func(n neighbor) bool {
		return n.state&(unix.NUD_PERMANENT|unix.NUD_NOARP) != 0
	}) {
		tellKernel(unix.RTM_DELNEIGH, 0, n.message)
	}
}

// askForNeighbor has the kernel ask on an interface for the owner of an address, unless it knows one.
func askForNeighbor(a netip.Addr, link int32) {
	if _, known := ownerOf(a); known {
		return
	}
	family := map[bool]uint8{true: unix.AF_INET, false: unix.AF_INET6}[a.Is4()]
	message, _ := binary.Append(nil, binary.NativeEndian, unix.NdMsg{
		Family: family, Ifindex: link, Flags: unix.NTF_USE,
	})
	message, _ = binary.Append(message, binary.NativeEndian, unix.RtAttr{
		Len: uint16(unix.SizeofRtAttr + len(a.AsSlice())), Type: unix.NDA_DST,
	})
	tellKernel(unix.RTM_NEWNEIGH, unix.NLM_F_CREATE, append(message, a.AsSlice()...))
}

// tellKernel sends a request, whose result shows in the neighbor table.
func tellKernel(kind, flags uint16, message []byte) {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return
	}
	defer unix.Close(socket)
	head, _ := binary.Append(nil, binary.NativeEndian, unix.NlMsghdr{
		Len: uint32(unix.SizeofNlMsghdr + len(message)), Type: kind, Flags: unix.NLM_F_REQUEST | flags,
	})
	_ = unix.Sendto(socket, append(head, message...), 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK})
}
