package conninfo

import (
	"context"

	"github.com/jackc/pgx/v5/pgconn"
)

// OpenInWALSender opens an SQL session that a server has refused because clients have taken its connection slots, as
// commits do that wait for a standby. The session takes one of max_wal_senders instead (InitProcess in proc.c). If that
// fails, too, the error is the refusal.
//
// A walsender with a database runs SQL, and logs in by the same lines of pg_hba.conf as any session. It needs a role
// that may replicate, and knows only the simple query protocol. pg_stat_replication shows it in the state startup.
func OpenInWALSender(ctx context.Context, config *pgconn.Config, refusal error) (*pgconn.PgConn, error) {
	config = config.Copy()
	config.RuntimeParams["replication"] = "database"
	conn, err := Open(ctx, config)
	if err != nil {
		return nil, refusal
	}
	// Before PostgreSQL 12.10, 13.6 and 14.2, a walsender takes only one statement in a message.
	if err := conn.Exec(ctx, "SELECT; SELECT").Close(); err != nil {
		_ = conn.Close(ctx) // the refusal says more
		return nil, refusal
	}
	return conn, nil
}
