package libpq

import (
	"cmp"
	"math"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Server is one of the servers in a connection string.
type Server struct {
	Host    string // a name, an address, or the directory of a socket; hostaddr where there is no host
	Address string // hostaddr, which spares looking Host up
	Port    uint16

	unnamed bool // it has a hostaddr alone
}

// OverSocket reports whether the server is reached by a Unix socket. One in the abstract namespace begins with @.
func (s Server) OverSocket() bool {
	return s.Address == "" && (filepath.IsAbs(s.Host) || strings.HasPrefix(s.Host, "@"))
}

// Servers splits the host, hostaddr and port lists, by the rules of section "Specifying Multiple Hosts" of PostgreSQL's
// manual.
func (v Values) Servers() ([]Server, error) {
	hosts, addresses, ports := strings.Split(v["host"], ","), strings.Split(v["hostaddr"], ","),
		strings.Split(v["port"], ",")
	if v["hostaddr"] == "" {
		addresses = make([]string, len(hosts))
	} else if v["host"] == "" {
		hosts = make([]string, len(addresses))
	}
	if len(hosts) != len(addresses) || len(ports) != 1 && len(ports) != len(hosts) {
		return nil, refusef("the lists of host, hostaddr and port are of different lengths")
	}
	servers := make([]Server, len(hosts))
	for n := range servers {
		var err error
		if servers[n], err = newServer(hosts[n], addresses[n], ports[min(n, len(ports)-1)]); err != nil {
			return nil, err
		}
	}
	return servers, nil
}

func newServer(host, address, port string) (Server, error) {
	n, ok := number(cmp.Or(port, "5432"))
	if !ok || n < 1 || n > math.MaxUint16 {
		return Server{}, refusef("port is not a number from 1 to %d", math.MaxUint16)
	}
	s := Server{Host: cmp.Or(host, address), Port: uint16(n), unnamed: host == "" && address != ""}
	if s.Host == "" {
		s.Host = defaultSocketDir()
	}
	if address != "" {
		ip, ok := numericAddress(address)
		if !ok {
			return Server{}, refusef("hostaddr is not an IP address; a name belongs into host")
		}
		s.Address = ip.String()
		if filepath.IsAbs(s.Host) {
			s.Host, s.unnamed = s.Address, true
		}
	} else if !s.OverSocket() && strings.ContainsAny(host, "@="+conninfoSpace) {
		// the rest of a password, or the next keyword
		return Server{}, refusef("host has a blank, = or @, expected a name, an address or a directory")
	}
	return s, nil
}

// numericAddress parses an IP address, including the old forms of inet_aton(3): fewer than four parts, the last of
// which fills the rest, and octal or hexadecimal parts.
func numericAddress(text string) (netip.Addr, bool) {
	if ip, err := netip.ParseAddr(text); err == nil {
		return ip, true
	}
	parts := strings.Split(text, ".")
	if len(parts) > 4 || strings.ContainsAny(text, "_oO") || strings.Contains(strings.ToLower("."+text), ".0b") {
		return netip.Addr{}, false
	}
	var ip uint64
	for n, part := range parts {
		bits := 8
		if n == len(parts)-1 {
			bits = 32 - 8*n
		}
		value, err := strconv.ParseUint(part, 0, bits)
		if err != nil {
			return netip.Addr{}, false
		}
		ip = ip<<bits | value
	}
	return netip.AddrFrom4([4]byte{byte(ip >> 24), byte(ip >> 16), byte(ip >> 8), byte(ip)}), true
}

// defaultSocketDir returns libpq's default socket directory, which distributions change.
func defaultSocketDir() string {
	const packaged = "/var/run/postgresql"
	if _, err := os.Stat(packaged); err == nil {
		return packaged
	}
	return "/tmp"
}
