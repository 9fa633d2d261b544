package workload

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/test/lab"
)

// statementTime is how long a client waits for an answer before it gives its connection up.
const statementTime = 10 * time.Second

// options have the server end a session whose client is gone, with its locks.
const options = "-c statement_timeout=0 -c tcp_keepalives_idle=5 -c tcp_keepalives_interval=1 -c " +
	"tcp_keepalives_count=3 -c tcp_user_timeout=8000"

func conninfo(hosts []string, kind string) string {
	return fmt.Sprintf(
		"host=%s port=5432 user=postgres dbname=postgres sslmode=disable connect_timeout=2 application_name=workload "+
			"target_session_attrs=%s options='%s'", strings.Join(hosts, ","), kind, options)
}

// addresses are those of the nodes, in any order.
func (w *Workload) addresses() (all []string) {
	nodes := w.lab.Nodes()
	for _, i := range rand.Perm(len(nodes)) {
		all = append(all, nodes[i].Addr)
	}
	return all
}

// primary is the connection string of the clients that write.
func (w *Workload) primary() string {
	if w.lab.Config().HostList {
		return conninfo(w.addresses(), "read-write")
	}
	return conninfo([]string{w.lab.VIP()}, "read-write")
}

// session is a connection from the client.
type session struct {
	conn    *pgconn.PgConn
	warning error // of the statement under way
}

func (w *Workload) onPrimary(ctx context.Context, do func(*session) error) error {
	return w.on(ctx, w.primary(), do)
}

func (w *Workload) on(ctx context.Context, conninfo string, do func(*session) error) error {
	config, err := pgconn.ParseConfig(conninfo)
	if err != nil {
		return err
	}
	s := &session{}
	config.DialFunc = w.lab.Dialer(lab.Client)
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if n.SeverityUnlocalized == "WARNING" {
			s.warning = errors.New(n.Message)
		}
	}
	if s.conn, err = pgconn.ConnectConfig(ctx, config); err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = s.conn.Close(ctx) // the server may be gone
	}()
	return do(s)
}

// query returns the first column of the last statement's rows. A warning is an error: with one, PostgreSQL answers a
// commit that no standby has confirmed.
func (s *session) query(ctx context.Context, sql string) (column []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, statementTime)
	defer cancel()
	s.warning = nil
	results, err := s.conn.Exec(ctx, sql).ReadAll()
	if err := errors.Join(err, s.warning); err != nil {
		return nil, err
	}
	for _, row := range results[len(results)-1].Rows {
		column = append(column, string(row[0]))
	}
	return column, nil
}

func (s *session) exec(ctx context.Context, sql string) error {
	_, err := s.query(ctx, sql)
	return err
}

// commitPrepared commits all prepared transactions but one.
func (s *session) commitPrepared(ctx context.Context, but string) error {
	names, err := s.query(ctx, "select quote_literal(gid) from pg_prepared_xacts where gid <> '"+but+"'")
	for _, name := range names {
		err = errors.Join(err, s.exec(ctx, "commit prepared "+name))
	}
	return err
}
