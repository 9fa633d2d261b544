package process

import (
	"encoding/binary"
	"encoding/hex"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/safefile"
)

// UnreadSender returns the address of a server that has sent data to the halted WAL receiver over a connection that is still open;
// empty if nothing waits to be read.
func (t *Table) UnreadSender() (from string, err error) {
	r, err := t.recoveryProcesses()
	if err != nil || r.receiver == 0 || !slices.Contains(r.stopped, r.receiver) {
		return "", err
	}
	base := filepath.Join(t.proc, strconv.Itoa(r.receiver))
	sockets, err := openSockets(base)
	if err != nil {
		return "", err
	}
	for _, table := range []string{"tcp", "tcp6"} {
		text, err := os.ReadFile(filepath.Join(base, "net", table))
		if err != nil {
			continue // a kernel without IPv6
		}
		if from := peerWithUnreadData(string(text), sockets); from != "" {
			return from, nil
		}
	}
	return "", nil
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

// peerWithUnreadData returns the remote address of one of the sockets that has unread data, from the kernel's connection table.
// See proc(5), /proc/net/tcp.
func peerWithUnreadData(table string, inodes []string) string {
	const established, remote, state, queues, inode = "01", 2, 3, 4, 9
	for line := range strings.Lines(table) {
		f := strings.Fields(line)
		if len(f) <= inode || f[state] != established || !slices.Contains(inodes, f[inode]) {
			continue
		}
		_, received, _ := strings.Cut(f[queues], ":")
		if n, err := strconv.ParseUint(received, 16, 64); err == nil && n > 0 {
			return kernelAddress(f[remote])
		}
	}
	return ""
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
