package setup

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// neighbor is an entry of the kernel's neighbor table, which has the answers to ARP and to IPv6's neighbor discovery. See rtnetlink(7).
type neighbor struct {
	state   uint16 // a NUD_ constant
	message []byte // the ndmsg and its attributes
}

// hasOwner reports whether a hardware address is known for the entry.
func (n neighbor) hasOwner() bool {
	return n.state&(unix.NUD_REACHABLE|unix.NUD_STALE|unix.NUD_DELAY|unix.NUD_PROBE|unix.NUD_PERMANENT) != 0
}

// isUnanswered reports whether the kernel has asked for the address, and has no answer.
func (n neighbor) isUnanswered() bool { return n.state&(unix.NUD_INCOMPLETE|unix.NUD_FAILED) != 0 }

// neighborsAt returns the entries for an address; none if the table cannot be read.
func neighborsAt(a netip.Addr) (found []neighbor) {
	table, _ := syscall.NetlinkRIB(unix.RTM_GETNEIGH, unix.AF_UNSPEC)
	messages, _ := syscall.ParseNetlinkMessage(table)
	for _, m := range messages {
		var head unix.NdMsg
		size, err := binary.Decode(m.Data, binary.NativeEndian, &head)
		if err == nil && m.Header.Type == unix.RTM_NEWNEIGH && destinationIn(m.Data[size:]) == a {
			found = append(found, neighbor{state: head.State, message: m.Data})
		}
	}
	return found
}

// destinationIn returns the address among an entry's attributes.
func destinationIn(attributes []byte) (a netip.Addr) {
	for {
		var head unix.RtAttr
		size, err := binary.Decode(attributes, binary.NativeEndian, &head)
		padded := (int(head.Len) + unix.RTA_ALIGNTO - 1) &^ (unix.RTA_ALIGNTO - 1)
		if err != nil || int(head.Len) < size || padded > len(attributes) {
			return a
		}
		if head.Type == unix.NDA_DST {
			a, _ = netip.AddrFromSlice(attributes[size:head.Len])
		}
		attributes = attributes[padded:]
	}
}

// forgetNeighbor removes what the kernel has learned about an address, so that it asks again. An entry outlives the owner of its
// address. If it cannot be removed, the address counts as used.
func forgetNeighbor(a netip.Addr) {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, unix.NETLINK_ROUTE)
	if err != nil {
		return
	}
	defer unix.Close(socket)
	for _, n := range slices.DeleteFunc(neighborsAt(a), func(n neighbor) bool { return n.state&(unix.NUD_PERMANENT|unix.NUD_NOARP) != 0 }) {
		head, _ := binary.Append(nil, binary.NativeEndian,
			unix.NlMsghdr{Len: uint32(unix.SizeofNlMsghdr + len(n.message)), Type: unix.RTM_DELNEIGH, Flags: unix.NLM_F_REQUEST})
		_ = unix.Sendto(socket, append(head, n.message...), 0, &unix.SockaddrNetlink{Family: unix.AF_NETLINK})
	}
}
