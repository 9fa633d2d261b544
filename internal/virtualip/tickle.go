package virtualip

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"pgsqlms/internal/store/recordfile"
	"pgsqlms/internal/sys/runner"
)

// A client that waits for an answer of the lost primary sends nothing, so it never learns that the address has moved.
// Any segment that does not fit its connection makes it send an acknowledgment (RFC 9293, 3.10.7.4). This node's kernel
// does not know that connection, and resets it. A connection that is still alive takes no harm.

// The flags of a tickle. A firewall that tracks connections drops a bare ACK with wrong numbers. Linux lets SYN with
// ACK pass, and the client answers it in the same way (RFC 5961, 4.2). Other firewalls may drop that instead.
const (
	flagACK = 0x10
	flagSYN = 0x02
)

// flagsOfRound is a cycle of both kinds. A client answers only one such segment in half a second.
var flagsOfRound = []byte{flagACK, flagSYN | flagACK, flagSYN | flagACK, flagACK, flagSYN | flagACK}

// The fault that took the primary may have cut off its clients, too. So the rounds go on, after pauses that double.
// The longest outlasts a socket in TIME_WAIT, whose minute begins again with each answer of the client.
const (
	longestPause = 70 * time.Second
	resetFor     = time.Hour
)

// resetClients resets the connections that the address has had on another node, or on this one before a boot. It goes
// on until ctx ends or the address is removed.
func (a Agent) resetClients(ctx context.Context, ip netip.Addr) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	warned := false
	warn := func(err error) {
		if err != nil && !warned && ctx.Err() == nil {
			a.Log.Warnf("clients of the previous primary may wait for their own timeouts: %v", err)
			warned = true
		}
	}
	warn(onRemoval(ctx, ip, cancel))
	var list Connections
	for round, pause := 0, firstPause; ; round, pause = round+1, min(2*pause, longestPause) {
		if len(list) == 0 {
			var err error
			if list, err = a.published(ctx, ip); err == nil && len(list) == 0 {
				return
			}
			warn(err)
			forgetClosed(ip, list)
		}
		if _, err := holder(ctx, ip); errors.Is(err, errAbsent) {
			return
		}
		warn(tickleRound(ip, list, round))
		if runner.Pause(ctx, pause) != nil {
			return
		}
	}
}

func tickleRound(ip netip.Addr, list Connections, round int) (err error) {
	if tracksStrictly() {
		err = tickle(ip, list, flagSYN)
	}
	return cmp.Or(tickle(ip, list, flagsOfRound[round%len(flagsOfRound)]), err)
}

// tracksStrictly reports whether this node's connection tracking takes no connection up in the middle. Its own firewall
// then drops the client's acknowledgment as invalid, unless a SYN from here has begun an entry. In that entry's state
// an acknowledgment passes (tcp_conntracks in nf_conntrack_proto_tcp.c).
func tracksStrictly() bool {
	loose, _ := os.ReadFile("/proc/sys/net/netfilter/nf_conntrack_tcp_loose") // without the module nothing is tracked
	return strings.TrimSpace(string(loose)) == "0"
}

// published reads the disk only if attrd knows no connection, because a disk may hang.
func (a Agent) published(ctx context.Context, ip netip.Addr) (Connections, error) {
	ctx, cancel := context.WithTimeout(ctx, a.Req.Timeout)
	defer cancel()
	values, err := a.Cluster.PrivateOfAll(ctx, ClientsAttribute(a.Req.Instance))
	if list := publishedFor(ip, slices.Collect(maps.Values(values)), time.Now()); len(list) > 0 || err != nil {
		return list, err
	}
	stored, err := readStoredClients(recordfile.Clients(a.Environ, a.Req.Instance))
	return publishedFor(ip, stored, time.Now()), err
}

// onRemoval calls do when this node loses the address. Polling would miss a removal that the next start undoes, and
// each start would leave a process behind.
func onRemoval(ctx context.Context, ip netip.Addr, do func()) error {
	updates := make(chan netlink.AddrUpdate)
	if err := netlink.AddrSubscribe(updates, ctx.Done()); err != nil {
		return err
	}
	go func() {
		for update := range updates {
			if !update.NewAddr && update.LinkAddress.IP.Equal(ip.AsSlice()) {
				do()
			}
		}
	}()
	return nil
}

// tickle sends a segment to the peer of each connection. Each peer has a socket of its own: the segments for a machine
// that is gone wait for its hardware address, and would fill the buffer for all.
func tickle(ip netip.Addr, list Connections, flags byte) error {
	for len(list) > 0 {
		peer := list[0].Peer.Addr()
		end := slices.IndexFunc(list, func(c Connection) bool { return c.Peer.Addr() != peer })
		if end < 0 {
			end = len(list)
		}
		if err := ticklePeer(ip, list[:end], flags); err != nil {
			return err
		}
		list = list[end:]
	}
	return nil
}

func ticklePeer(ip netip.Addr, list Connections, flags byte) error {
	socket, err := unix.Socket(familyOf(ip), unix.SOCK_RAW|socketFlags, unix.IPPROTO_TCP)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	if err := unix.Bind(socket, socketAddress(ip)); err != nil {
		return err
	}
	_ = unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, len(list)<<10)
	for _, c := range list {
		_ = unix.Sendto(socket, segment(ip, c, flags), 0, socketAddress(c.Peer.Addr())) // there may be no route
	}
	return nil
}

func socketAddress(ip netip.Addr) unix.Sockaddr {
	if ip.Is4() {
		return &unix.SockaddrInet4{Addr: ip.As4()}
	}
	return &unix.SockaddrInet6{Addr: ip.As16()}
}

// segment returns a TCP header whose sequence and acknowledgment numbers are zero.
func segment(ip netip.Addr, c Connection, flags byte) []byte {
	header := []byte{12: 5 << 4, 13: flags, 14: 4, 19: 0} // five words, and a window of 1,024 bytes
	binary.BigEndian.PutUint16(header, c.Port)
	binary.BigEndian.PutUint16(header[2:], c.Peer.Port())
	sum := unix.IPPROTO_TCP + len(header)
	for word := range slices.Chunk(slices.Concat(ip.AsSlice(), c.Peer.Addr().AsSlice(), header), 2) {
		sum += int(binary.BigEndian.Uint16(word))
	}
	binary.BigEndian.PutUint16(header[16:], uint16(0xffff-sum%0xffff))
	return header
}
