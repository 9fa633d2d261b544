package query

import (
	"net"
	"path/filepath"
	"strconv"
)

// ActualAddress is the address, from postmaster.pid, of an instance that does not listen at the configured Host and
// Port.
type ActualAddress struct {
	Host string // directory of the Unix socket, or a host for TCP
	Port int
}

// String returns the path of the socket, or host and port.
func (d ActualAddress) String() string { return AddressOf(d.Host, d.Port) }

// AddressOf returns the path of PostgreSQL's socket, or host and port.
func AddressOf(host string, port int) string {
	if filepath.IsAbs(host) {
		return filepath.Join(host, ".s.PGSQL."+strconv.Itoa(port))
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}
