package query

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// closeTimeout limits sending the Terminate message.
const closeTimeout = time.Second

// Conn is a connection to a server. Its methods return when their ctx ends; the connection is unusable after that.
type Conn struct {
	PgConn        *pgconn.PgConn
	ActualAddress *ActualAddress // nil if it goes to the configured address
}

// Close sends Terminate and closes the connection.
func (c *Conn) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = c.PgConn.Close(ctx) // nobody could act on an error
}
