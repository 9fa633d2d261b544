package faults

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/test/lab"
)

// An application gives a request up after its timeout, and connects anew. A backend that waits for a standby does not
// notice that, so these workers use up max_connections within a quarter of a minute.
const (
	applicationWorkers = 15
	applicationTimeout = 2 * time.Second
	applicationRole    = "shop" // no superuser
)

func (p *Play) admitApplication(ctx context.Context) error {
	_, err := p.Lab.SQL(ctx, p.Primary, "create role "+applicationRole+" login; create table orders (n int); "+
		"grant insert on orders to "+applicationRole)
	if err != nil {
		return err
	}
	return p.eachOf(p.nodes(), func(node string) error {
		return p.script(ctx, node,
			"echo 'host postgres "+applicationRole+" samenet trust' >>"+p.Lab.PGConf()+"/pg_hba.conf\n"+reload(p.Lab))
	})
}

// startApplication returns an error if the application cannot log in.
func (p *Play) startApplication(ctx context.Context) error {
	config, err := pgconn.ParseConfig(p.Lab.DSN("vip") + " user=" + applicationRole)
	if err != nil {
		return err
	}
	config.DialFunc = pgconn.DialFunc(p.clients.config.Dial)
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	config.ConnectTimeout = applicationTimeout
	for range applicationWorkers {
		p.meanwhile(ctx, func(ctx context.Context) {
			for ctx.Err() == nil {
				began := time.Now()
				_ = orderUntilTimeout(ctx, config)                       // the writers tell who can write
				_ = lab.Pause(ctx, applicationTimeout-time.Since(began)) // the loop ends with ctx
			}
		})
	}
	return conn.Close(ctx)
}

// orderUntilTimeout speaks the protocol itself, because pgconn would cancel a statement that it gives up.
func orderUntilTimeout(ctx context.Context, config *pgconn.Config) error {
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return err
	}
	defer conn.Conn().Close()
	for {
		if err := conn.Conn().SetDeadline(time.Now().Add(applicationTimeout)); err != nil {
			return err
		}
		if err := order(conn.Frontend()); err != nil {
			return err
		}
		if err := lab.Pause(ctx, time.Second); err != nil {
			return err
		}
	}
}

func order(server *pgproto3.Frontend) error {
	server.Send(&pgproto3.Query{String: "insert into orders values (1)"})
	if err := server.Flush(); err != nil {
		return err
	}
	for {
		message, err := server.Receive()
		if err != nil {
			return err
		}
		switch message := message.(type) {
		case *pgproto3.ErrorResponse:
			return pgconn.ErrorResponseToPgError(message)
		case *pgproto3.ReadyForQuery:
			return nil
		}
	}
}
