package pgbouncer

import (
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"
)

// bouncer simulates the admin console of one PgBouncer process.
type bouncer struct {
	config    map[string]string
	old       bool // version 1.18 has no SHOW STATE
	busy      bool // a client has a transaction that does not end
	deaf      bool // RESUME is confirmed, and changes nothing
	noResume  bool // RESUME is refused
	pauseLate bool // a transaction ends just before the next command

	mu      sync.Mutex
	asked   []string
	paused  map[string]bool // by the argument of PAUSE
	clients map[net.Conn]bool
}

func newBouncer() *bouncer {
	return &bouncer{
		config: map[string]string{
			"admin_users": "other, admin", "so_reuseport": "0", "listen_port": "6432",
			"unix_socket_dir": "/run/my pool",
		},
		paused: map[string]bool{}, clients: map[net.Conn]bool{},
	}
}

// listen distributes the logins at an address among the processes in turn. Other connections take no turn: pgconn sends
// a cancel request in the background when a connection breaks, and that races with the next login.
func listen(t *testing.T, network, address string, processes ...*bouncer) net.Listener {
	t.Helper()
	l, err := net.Listen(network, address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	var logins atomic.Int64
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				if backend := pgproto3.NewBackend(conn, conn); logsIn(conn, backend) {
					turn := int(logins.Add(1) - 1)
					processes[turn%len(processes)].serve(conn, backend)
				}
			}()
		}
	}()
	return l
}

// logsIn reads the first messages of a connection, and reports whether they are a login to the console.
func logsIn(conn net.Conn, backend *pgproto3.Backend) bool {
	first, err := backend.ReceiveStartupMessage()
	if _, tls := first.(*pgproto3.SSLRequest); tls {
		_, _ = conn.Write([]byte("N"))
		first, err = backend.ReceiveStartupMessage()
	}
	startup, ok := first.(*pgproto3.StartupMessage)
	return err == nil && ok && startup.Parameters["database"] == "pgbouncer"
}

// poolAt returns a pool at a TCP address.
func poolAt(t *testing.T, l net.Listener, more string) *Pool {
	t.Helper()
	host, port, _ := net.SplitHostPort(l.Addr().String())
	p, err := New("host="+host+" port="+port+" user=admin "+more, nil)
	require.NoError(t, err)
	t.Cleanup(p.Close)
	return p
}

func poolOf(t *testing.T, more string, processes ...*bouncer) *Pool {
	t.Helper()
	return poolAt(t, listen(t, "tcp", "127.0.0.1:0", processes...), more)
}

func (b *bouncer) questions() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.asked)
}

func (b *bouncer) holds() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.paused) > 0
}

// closeAll closes all connections.
func (b *bouncer) closeAll() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for conn := range b.clients {
		_ = conn.Close()
	}
}

func (b *bouncer) note(conn net.Conn, there bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.clients[conn] = true; !there {
		delete(b.clients, conn)
	}
}

func (b *bouncer) serve(conn net.Conn, backend *pgproto3.Backend) {
	if b.config["auth_user"] != "" && b.holds() {
		_, _ = io.Copy(io.Discard, conn) // auth_query gets no connection to PostgreSQL
		return
	}
	b.note(conn, true)
	defer b.note(conn, false)
	backend.Send(&pgproto3.AuthenticationOk{})
	backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
	for waits := false; backend.Flush() == nil; {
		message, _ := backend.Receive()
		question, ok := message.(*pgproto3.Query)
		if !ok { // the console knows no other
			return
		}
		if waits && b.pauseLate {
			backend.Send(&pgproto3.CommandComplete{CommandTag: []byte("PAUSE")})
			backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		}
		if waits = !b.answer(backend, question.String); !waits {
			backend.Send(&pgproto3.ReadyForQuery{TxStatus: 'I'})
		}
	}
}

func refuse(to *pgproto3.Backend, why string) {
	to.Send(&pgproto3.ErrorResponse{Severity: "ERROR", Code: "08P01", Message: why})
}

// answer handles a command, and reports whether it was answered.
func (b *bouncer) answer(to *pgproto3.Backend, question string) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	verb, name, _ := strings.Cut(question, " ")
	if verb == "SHOW" {
		b.show(to, name)
		return true
	}
	b.asked = append(b.asked, question)
	switch {
	case verb == "PAUSE":
		if b.paused[name] = true; b.busy {
			return false
		}
	case b.noResume:
		refuse(to, "admin access needed")
		return true
	case !b.paused[name]:
		refuse(to, "pooler is not paused/suspended")
		return true
	case !b.deaf:
		delete(b.paused, name)
	}
	to.Send(&pgproto3.CommandComplete{CommandTag: []byte(verb)})
	return true
}

func (b *bouncer) show(to *pgproto3.Backend, what string) {
	var rows [][]string
	switch {
	case what == "DATABASES":
		table(to, []string{"name", "paused"}, []string{"rw", map[bool]string{true: "1", false: "0"}[b.paused[`"rw"`]]})
	case what == "POOLS":
		table(to, []string{"database", "sv_active", "pool_mode"}, []string{"rw", "2", "session"})
	case what == "STATE" && !b.old:
		table(to, []string{"key", "value"}, []string{"paused", map[bool]string{true: "yes", false: "no"}[b.paused[""]]})
	case what == "CONFIG":
		for _, key := range slices.Sorted(maps.Keys(b.config)) {
			rows = append(rows, []string{key, b.config[key]})
		}
		table(to, []string{"key", "value"}, rows...)
	case what == "CLIENTS":
		for conn := range b.clients {
			rows = append(rows, []string{"pgbouncer", fmt.Sprintf("%p", conn)})
		}
		table(to, []string{"database", "ptr"}, rows...)
	default:
		refuse(to, "invalid command")
	}
}

func table(to *pgproto3.Backend, columns []string, rows ...[]string) {
	var names pgproto3.RowDescription
	for _, name := range columns {
		names.Fields = append(names.Fields, pgproto3.FieldDescription{Name: []byte(name), DataTypeOID: 25})
	}
	to.Send(&names)
	for _, cells := range rows {
		var row pgproto3.DataRow
		for _, cell := range cells {
			row.Values = append(row.Values, []byte(cell))
		}
		to.Send(&row)
	}
	to.Send(&pgproto3.CommandComplete{CommandTag: []byte("SHOW")})
}
