package pgbouncer

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/pg/query"
)

// session is a connection to the admin console. It survives an answer that times out, for which pgconn's Exec would
// close it: while a pool is paused, there may be no other way to reach the same process.
type session struct {
	conn   *pgconn.PgConn
	unread int    // answers not yet read completely; the one to PAUSE is not counted, as it may never come
	next   answer // the part of the next answer that has arrived
	paused bool   // PAUSE was sent here
}

// rows are the result of a SHOW command. The columns depend on PgBouncer's version.
type rows []map[string]string

// ErrNoLogin means that the console has neither accepted nor refused a login in time.
var ErrNoLogin = errors.New("the server did not answer in time")

// lookUp returns the addresses of a pool's host; none for a socket. It waits for a slow name service, so that later
// lookups need not.
func lookUp(ctx context.Context, config *pgconn.Config) []string {
	if network, _ := pgconn.NetworkAddress(config.Host, config.Port); network == "unix" {
		return nil
	}
	addresses, _ := config.LookupFunc(ctx, config.Host) // a connection reports that error
	return addresses
}

func connect(ctx context.Context, config *pgconn.Config) (*session, error) {
	lookUp(ctx, config)
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	conn, err := pgconn.ConnectConfig(ctx, config)
	switch {
	case query.IsTimeout(err):
		return nil, ErrNoLogin
	case err != nil:
		return nil, errors.New(query.NotConnected(err))
	}
	return &session{conn: conn}, nil
}

func (s *session) close() {
	ctx, cancel := context.WithTimeout(context.Background(), answerWait)
	defer cancel()
	_ = s.conn.Close(ctx)
}

// ask runs a command that does not wait for clients. It skips late answers to earlier commands.
func (s *session) ask(ctx context.Context, command string) (rows, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	if err := s.send(command); err != nil {
		return nil, err
	}
	for s.unread++; ; {
		a, err := s.receive(ctx)
		if err != nil {
			return nil, err
		}
		if a.tag == pauseVerb {
			continue
		}
		if s.unread--; s.unread == 0 {
			return a.rows, a.refusal
		}
	}
}

// pause runs PAUSE, which is answered when the last transaction has ended. The console accepts other commands
// meanwhile.
func (s *session) pause(ctx context.Context, command string) error {
	s.paused = true
	if err := s.send(command); err != nil {
		return err
	}
	a, err := s.receive(ctx)
	if err != nil {
		return err
	}
	return a.refusal
}

func (s *session) send(command string) error {
	socket := s.conn.Conn()
	if err := socket.SetWriteDeadline(time.Now().Add(answerWait)); err != nil {
		return err
	}
	s.conn.Frontend().Send(&pgproto3.Query{String: command})
	return errors.Join(s.conn.Frontend().Flush(), socket.SetWriteDeadline(time.Time{}))
}

// answer is the console's response to one command.
type answer struct {
	names   []string
	rows    rows
	tag     string
	refusal error
}

// receive reads an answer to its end.
func (s *session) receive(ctx context.Context) (answer, error) {
	for {
		message, err := s.conn.ReceiveMessage(ctx)
		if err != nil {
			// not a refusal, even if PgBouncer says why it disconnects
			return answer{}, errors.New(query.NotConnected(err))
		}
		if _, whole := message.(*pgproto3.ReadyForQuery); whole {
			a := s.next
			s.next = answer{}
			return a, nil
		}
		s.next.add(message)
	}
}

func (a *answer) add(message pgproto3.BackendMessage) {
	switch m := message.(type) {
	case *pgproto3.RowDescription:
		for _, field := range m.Fields {
			a.names = append(a.names, string(field.Name))
		}
	case *pgproto3.DataRow:
		row := map[string]string{}
		for n, value := range m.Values[:min(len(m.Values), len(a.names))] {
			row[a.names[n]] = string(value)
		}
		a.rows = append(a.rows, row)
	case *pgproto3.CommandComplete:
		a.tag = string(m.CommandTag)
	case *pgproto3.ErrorResponse:
		a.refusal = pgconn.ErrorResponseToPgError(m)
	}
}

// refusal returns PgBouncer's error response in err; nil if there is none.
func refusal(err error) *pgconn.PgError {
	var said *pgconn.PgError
	errors.As(err, &said)
	return said
}
