package relay

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/pg/query"
)

// session translates as much of the extended query protocol as pg_rewind uses: queries with parameters in text, whose
// whole result is wanted in binary.
type session struct {
	client *pgproto3.Backend
	server *pgconn.PgConn

	prepared map[string]string // statements by name
	bound    string            // the last one that was bound, with its parameters as literals
	failed   bool              // the server has sent an error, so messages are skipped until the next Sync
}

// idle is the transaction status outside a transaction. pg_rewind begins none.
const idle = 'I'

// run answers the client until an error, which may be that the client has left.
func (s *session) run(ctx context.Context) error {
	if _, err := s.client.ReceiveStartupMessage(); err != nil {
		return err
	}
	s.client.Send(&pgproto3.AuthenticationOk{})
	for _, name := range []string{"server_version", "client_encoding", "standard_conforming_strings"} {
		s.client.Send(&pgproto3.ParameterStatus{Name: name, Value: s.server.ParameterStatus(name)})
	}
	err := s.send(&pgproto3.ReadyForQuery{TxStatus: idle})
	for err == nil {
		var request pgproto3.FrontendMessage
		if request, err = s.client.Receive(); err == nil {
			err = s.answer(ctx, request)
		}
	}
	return err
}

func (s *session) send(m pgproto3.BackendMessage) error {
	s.client.Send(m)
	return s.client.Flush()
}

func (s *session) answer(ctx context.Context, request pgproto3.FrontendMessage) error {
	if _, syncs := request.(*pgproto3.Sync); s.failed && !syncs {
		return nil
	}
	switch m := request.(type) {
	case *pgproto3.Query:
		if err := s.ask(ctx, m.String, s.pass); err != nil {
			return err
		}
		return s.ready()
	case *pgproto3.Parse:
		s.prepared[m.Name] = m.Query
		return s.send(&pgproto3.ParseComplete{})
	case *pgproto3.Bind:
		return s.bind(m)
	case *pgproto3.Describe:
		return s.ask(ctx, "SELECT * FROM ("+s.bound+") AS result LIMIT 0", s.passColumns)
	case *pgproto3.Execute:
		return s.execute(ctx)
	case *pgproto3.Sync:
		return s.ready()
	}
	return fmt.Errorf("the session ends with a message %T", request)
}

func (s *session) ready() error {
	s.failed = false
	return s.send(&pgproto3.ReadyForQuery{TxStatus: idle})
}

// ask sends a simple query. The client gets its error, and each gets the rest of the answer.
func (s *session) ask(ctx context.Context, sql string, each func(pgproto3.BackendMessage) error) error {
	s.server.Frontend().Send(&pgproto3.Query{String: sql})
	err := s.server.Frontend().Flush()
	for err == nil {
		var answer pgproto3.BackendMessage
		if answer, err = s.server.ReceiveMessage(ctx); err != nil {
			break
		}
		switch answer.(type) {
		case *pgproto3.ReadyForQuery:
			return nil
		case *pgproto3.ErrorResponse:
			s.failed, err = true, s.send(answer)
		default:
			err = each(answer)
		}
	}
	return err
}

// pass passes a message on, and the rows of a COPY FROM back. Before PostgreSQL 14, pg_rewind sends its list that way.
func (s *session) pass(answer pgproto3.BackendMessage) error {
	_, copies := answer.(*pgproto3.CopyInResponse)
	err := s.send(answer)
	for copies && err == nil {
		var row pgproto3.FrontendMessage
		if row, err = s.client.Receive(); err == nil {
			_, copies = row.(*pgproto3.CopyData)
			s.server.Frontend().Send(row)
			err = s.server.Frontend().Flush()
		}
	}
	return err
}

func (s *session) bind(m *pgproto3.Bind) error {
	if slices.Contains(m.ParameterFormatCodes, pgproto3.BinaryFormat) ||
		!slices.Equal(m.ResultFormatCodes, []int16{pgproto3.BinaryFormat}) {
		return fmt.Errorf("found the formats %v and %v, expected text parameters and a binary result",
			m.ParameterFormatCodes, m.ResultFormatCodes)
	}
	var pairs []string
	for n, value := range slices.Backward(m.Parameters) { // $10 before $1
		pairs = append(pairs, "$"+strconv.Itoa(n+1), query.Literal(string(value)))
	}
	s.bound = strings.NewReplacer(pairs...).Replace(s.prepared[m.PreparedStatement])
	return s.send(&pgproto3.BindComplete{})
}

func (s *session) passColumns(answer pgproto3.BackendMessage) error {
	columns, is := answer.(*pgproto3.RowDescription)
	if !is {
		return nil
	}
	for n := range columns.Fields {
		columns.Fields[n].Format = pgproto3.BinaryFormat
	}
	return s.send(columns)
}

// What a binary COPY has before and after its rows: a signature without flags and extensions, and -1 for the number of
// columns.
const (
	copyHeader  = "PGCOPY\n\xff\r\n\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00"
	copyTrailer = "\xff\xff"
)

// execute gets the result by COPY, whose binary rows have the layout of a DataRow. A binary cursor would make the
// server write all rows to a temporary file first.
func (s *session) execute(ctx context.Context) error {
	return s.ask(ctx, "COPY ("+s.bound+") TO STDOUT (FORMAT binary)", func(answer pgproto3.BackendMessage) error {
		switch m := answer.(type) {
		case *pgproto3.CopyData:
			data := bytes.TrimPrefix(m.Data, []byte(copyHeader))
			if string(data) == copyTrailer {
				return nil
			}
			var row pgproto3.DataRow
			if err := row.Decode(data); err != nil {
				return err
			}
			return s.send(&row)
		case *pgproto3.CommandComplete:
			return s.send(m)
		}
		return nil
	})
}
