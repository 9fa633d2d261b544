package process

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/safefile"
)

// UnreadSender returns the address of a server that has sent data to the halted WAL receiver over a connection that is
// still open; empty if nothing waits to be read.
func (t *Table) UnreadSender() (from string, err error) {
	r, err := t.recoveryProcesses()
	if err != nil || r.receiver == 0 || !slices.Contains(r.stopped, r.receiver) {
		return "", err
	}
	connections, err := t.connectionsOf(r.receiver)
	for _, c := range connections {
		if c.unread > 0 {
			return c.peer, nil
		}
	}
	return "", err
}

// HasDelivered reports whether a worker is a physical walsender, and its receiver's host has taken all that it has
// sent. It is false if that is not known.
func (t *Table) HasDelivered(w Worker) bool {
	if w.Kind != Walsender || !strings.Contains(w.Doing, " streaming ") { // XLogSendPhysical in walsender.c
		return false
	}
	connections, _ := t.connectionsOf(w.PID)
	return len(connections) > 0 && !slices.ContainsFunc(connections, func(c connection) bool { return c.unsent > 0 })
}

// SendQueue returns how many bytes a process has sent by TCP that the peer's host has not taken. It is 0 if that is not
// known.
func (t *Table) SendQueue(pid int) (bytes uint64) {
	connections, _ := t.connectionsOf(pid)
	for _, c := range connections {
		bytes += c.unsent
	}
	return bytes
}

// connection is an established TCP connection.
type connection struct {
	peer   string
	unsent uint64 // bytes that the peer has not acknowledged
	unread uint64 // bytes that the process has not read
}

// connectionsOf returns the TCP connections of a process.
func (t *Table) connectionsOf(pid int) (found []connection, err error) {
	base := filepath.Join(t.proc, strconv.Itoa(pid))
	var sockets []string
	_ = t.inspect(func() bool { sockets, err = openSockets(base); return len(sockets) > 0 })
	if err != nil {
		return nil, err
	}
	for _, table := range []string{"tcp", "tcp6"} {
		if text, err := os.ReadFile(filepath.Join(base, "net", table)); err == nil { // a kernel may lack IPv6
			found = append(found, parseConnections(string(text), sockets)...)
		}
	}
	return found, nil
}

// openSockets returns the inodes of a process's sockets.
func openSockets(base string) ([]string, error) {
	names, err := safefile.ListNames(base + "/fd")
	var inodes []string
	for _, name := range names {
		target, err := os.Readlink(base + "/fd/" + name)
		if inode, found := strings.CutPrefix(target, "socket:["); err == nil && found {
			inodes = append(inodes, strings.TrimSuffix(inode, "]"))
		}
	}
	return inodes, err
}

// parseConnections finds the sockets in the kernel's connection table. See proc(5), /proc/net/tcp.
func parseConnections(table string, inodes []string) (found []connection) {
	const established, remote, state, queues, inode = "01", 2, 3, 4, 9
	for line := range strings.Lines(table) {
		f := strings.Fields(line)
		if len(f) <= inode || f[state] != established || !slices.Contains(inodes, f[inode]) {
			continue
		}
		c := connection{peer: kernelAddress(f[remote])}
		if _, err := fmt.Sscanf(f[queues], "%x:%x", &c.unsent, &c.unread); err == nil {
			found = append(found, c)
		}
	}
	return found
}

// kernelAddress parses an address in the kernel's table: hexadecimal words in native byte order, and the port.
func kernelAddress(s string) string {
	host, port, _ := strings.Cut(s, ":")
	digits, err := hex.DecodeString(host)
	number, portErr := strconv.ParseUint(port, 16, 16)
	if err != nil || portErr != nil || len(digits)%4 != 0 {
		return s
	}
	for n := 0; n < len(digits); n += 4 {
		binary.NativeEndian.PutUint32(digits[n:], binary.BigEndian.Uint32(digits[n:]))
	}
	address, _ := netip.AddrFromSlice(digits)
	return netip.AddrPortFrom(address.Unmap(), uint16(number)).String()
}
