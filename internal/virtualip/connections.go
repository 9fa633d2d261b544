package virtualip

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Connection is a TCP connection to a port of the address.
type Connection struct {
	Port uint16
	Peer netip.AddrPort
}

func (c Connection) compare(other Connection) int {
	return cmp.Or(cmp.Compare(c.Port, other.Port), c.Peer.Compare(other.Peer))
}

// Connections is a sorted list without repeats.
type Connections []Connection

func sorted(list []Connection) Connections {
	slices.SortFunc(list, Connection.compare)
	return slices.Compact(list)
}

// Has reports whether the list has a connection.
func (list Connections) Has(c Connection) bool {
	_, found := slices.BinarySearchFunc(list, c, Connection.compare)
	return found
}

// diagRequest is the kernel's inet_diag_req_v2. Package netlink has one only for sockets in all states, and a busy
// server has tens of thousands in TIME_WAIT.
type diagRequest [56]byte

func (r *diagRequest) Len() int          { return len(r) }
func (r *diagRequest) Serialize() []byte { return r[:] }

// socket is a connection that another machine has to this node.
type socket struct {
	Connection
	own   netip.Addr
	named diagRequest // names it to the kernel
}

// sockets asks the kernel for those in one state, at all addresses of the family of ip.
func sockets(ip netip.Addr, state int) (found []socket, err error) {
	question := diagRequest{byte(familyOf(ip)), unix.IPPROTO_TCP}
	binary.NativeEndian.PutUint32(question[4:], 1<<state)
	request := nl.NewNetlinkRequest(nl.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP)
	request.AddData(&question)
	err = request.ExecuteIter(unix.NETLINK_INET_DIAG, nl.SOCK_DIAG_BY_FAMILY, func(message []byte) bool {
		id, size := message[4:], ip.BitLen()/8 // inet_diag_sockid: two ports, and two addresses of 16 bytes
		own, _ := netip.AddrFromSlice(id[4:][:size])
		peer, _ := netip.AddrFromSlice(id[20:][:size])
		if peer != own {
			port, peerPort, named := binary.BigEndian.Uint16(id), binary.BigEndian.Uint16(id[2:]), question
			copy(named[8:], id)
			found = append(found, socket{Connection{port, netip.AddrPortFrom(peer, peerPort)}, own, named})
		}
		return true
	})
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return nil, fmt.Errorf("the connections to %s cannot be read: %w", ip, err)
	}
	return found, nil
}

// Established returns the connections that other machines have to an address of this node.
func Established(ip netip.Addr) (Connections, error) {
	found, err := sockets(ip, netlink.TCP_ESTABLISHED)
	var list []Connection
	for _, s := range found {
		if s.own == ip {
			list = append(list, s.Connection)
		}
	}
	return sorted(list), err
}

// forgetClosed removes this node's sockets in TIME_WAIT that have the ports of a listed connection. They are left if
// the node had the address less than a minute ago, and the kernel would answer with an acknowledgment, not a reset.
func forgetClosed(ip netip.Addr, list Connections) {
	closed, _ := sockets(ip, netlink.TCP_TIME_WAIT)
	for _, s := range closed {
		if s.own == ip && list.Has(s.Connection) {
			destroy(s.named) // otherwise see longestPause
		}
	}
}

// destroy ends a socket, and resets its connection if that is open. Not every kernel can.
func destroy(named diagRequest) {
	request := nl.NewNetlinkRequest(nl.SOCK_DESTROY, unix.NLM_F_ACK)
	request.AddData(&named)
	_, _ = request.Execute(unix.NETLINK_INET_DIAG, 0)
}

// maxText bounds the text of a list. That is room for 5,000 connections of a few machines, or 1,200 machines with IPv4.
const maxText = 32 << 10

// String returns as much of the list as fits into maxText. Each word has a port, a peer, and the peer's ports:
//
//	5432/192.0.2.50/40001,40002 5432/192.0.2.51/51234
func (list Connections) String() string {
	var text []byte
	for i, c := range list {
		whole := len(text)
		if i > 0 && list[i-1].Port == c.Port && list[i-1].Peer.Addr() == c.Peer.Addr() {
			text = append(text, ',')
		} else {
			text = fmt.Appendf(text, " %d/%s/", c.Port, c.Peer.Addr())
		}
		if text = strconv.AppendUint(text, uint64(c.Peer.Port()), 10); len(text) > maxText {
			text = text[:whole]
			break
		}
	}
	return strings.TrimSpace(string(text))
}

// ParseConnections parses the text that String returns, and leaves out what it cannot parse.
func ParseConnections(text string) Connections {
	var list []Connection
	for word := range strings.FieldsSeq(text) {
		parts := strings.Split(word, "/")
		if len(parts) != 3 {
			continue
		}
		port, portErr := strconv.ParseUint(parts[0], 10, 16)
		peer, peerErr := netip.ParseAddr(parts[1])
		for number := range strings.SplitSeq(parts[2], ",") {
			if peerPort, err := strconv.ParseUint(number, 10, 16); cmp.Or(portErr, peerErr, err) == nil {
				list = append(list, Connection{uint16(port), netip.AddrPortFrom(peer, uint16(peerPort))})
			}
		}
	}
	return sorted(list)
}

// ClientsAttribute returns the name of the private node attribute with the connections to the address of a resource.
func ClientsAttribute(resource string) string { return "clients-" + resource }

// maxAge is the age beyond which a published list is not used. The primary renews its list much sooner.
const maxAge = 24 * time.Hour

// Published returns the value of ClientsAttribute. It names the address, because the resource may be given another.
func Published(ip netip.Addr, at time.Time, list string) string {
	return strings.TrimSpace(fmt.Sprintf("%s %d %s", ip, at.Unix(), list))
}

// publishedFor returns the connections to an address that the values of ClientsAttribute name, if they are recent.
func publishedFor(ip netip.Addr, values []string, now time.Time) Connections {
	var all []Connection
	for _, value := range values {
		var address string
		var at int64
		_, err := fmt.Sscan(value, &address, &at)
		if err == nil && address == ip.String() && now.Sub(time.Unix(at, 0)) < maxAge {
			all = append(all, ParseConnections(value)...)
		}
	}
	return sorted(all)
}
