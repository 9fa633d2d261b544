// Package namestest has a name server on the loopback interface, for tests.
package namestest

import (
	"encoding/binary"
	"maps"
	"net"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"pgsqlms/internal/sys/names"
)

// Server answers for the IPv4 addresses that it is given, and denies all other names.
type Server struct {
	conn  net.PacketConn
	books names.Book

	mutex     sync.Mutex
	addresses map[string][]netip.Addr
	delay     time.Duration
}

// Dead is the delay of a server that does not answer.
const Dead = time.Hour

// Serve makes a new server the only one of this process, which reads these books, until the test ends. The test must
// not be parallel.
func Serve(t *testing.T, books names.Book) *Server {
	t.Helper()
	conn, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s, before := &Server{conn: conn, books: books, addresses: map[string][]netip.Addr{}}, names.Default
	t.Cleanup(func() { names.Default = before; _ = conn.Close() })
	s.NewProcess()
	go s.serve()
	return s
}

// NewProcess has this process forget what it has looked up.
func (s *Server) NewProcess() {
	names.Default = &names.Resolver{Books: s.books, NameServer: s.conn.LocalAddr().String()}
}

// Set gives a name these addresses.
func (s *Server) Set(name string, addresses ...string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.addresses = maps.Clone(s.addresses)
	s.addresses[name] = nil
	for _, a := range addresses {
		s.addresses[name] = append(s.addresses[name], netip.MustParseAddr(a))
	}
}

// Delay sets the time that each answer takes.
func (s *Server) Delay(d time.Duration) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.delay = d
}

func (s *Server) serve() {
	for {
		query := make([]byte, 512)
		n, from, err := s.conn.ReadFrom(query)
		if err != nil {
			return
		}
		s.mutex.Lock()
		reply := answer(query[:n], s.addresses)
		time.AfterFunc(s.delay, func() { _, _ = s.conn.WriteTo(reply, from) })
		s.mutex.Unlock()
	}
}

// answer returns the reply to a query with one question (RFC 1035, section 4.1).
func answer(query []byte, addresses map[string][]netip.Addr) []byte {
	const header, typeA, noSuchName = 12, 1, 3
	var labels []string
	at := header
	for ; query[at] != 0; at += 1 + int(query[at]) {
		labels = append(labels, string(query[at+1:][:query[at]]))
	}
	found, code := addresses[strings.Join(labels, ".")], byte(0)
	if len(found) == 0 {
		code = noSuchName
	}
	if binary.BigEndian.Uint16(query[at+1:]) != typeA {
		found = nil
	}
	reply := append([]byte{query[0], query[1], 0x85, 0x80 | code, 0, 1, 0, byte(len(found)), 0, 0, 0, 0},
		query[header:at+5]...)
	for _, a := range found {
		reply = append(append(reply, 0xc0, header, 0, typeA, 0, 1, 0, 0, 0, 0, 0, 4), a.AsSlice()...)
	}
	return reply
}
