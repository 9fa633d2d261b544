package remote

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// BackupTrial is a base backup whose data are thrown away. It costs the server an immediate checkpoint.
type BackupTrial struct {
	// Whole has the server send every file. Without it the trial ends after the server has walked its directories to
	// estimate the size, which opens no file.
	Whole   bool
	MaxRate uint64        // in bytes per second; 0 for no limit
	Stall   time.Duration // limits the wait for each message, of which the first comes after the checkpoint
}

// backupOptionsMajor is the first version whose BASE_BACKUP takes its options in parentheses.
const backupOptionsMajor = 15

// Run runs the trial on the server at c, and returns its warnings. There is one for each link, socket or FIFO that the
// backup leaves out (sendDir in basebackup.c).
func (t BackupTrial) Run(ctx context.Context, from *Client, c conninfo.Conninfo) (warnings []string, err error) {
	conn, err := bounded(ctx, t.Stall, func(ctx context.Context) (*query.Conn, error) {
		return from.ConnectReplication(ctx, c)
	})
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	major, err := datadir.MajorOf(conn.PgConn.ParameterStatus("server_version"))
	if err != nil {
		return nil, err
	}
	conn.PgConn.Frontend().Send(&pgproto3.Query{String: t.request(major)})
	if err := conn.PgConn.Frontend().Flush(); err != nil {
		return nil, err
	}
	for {
		message, err := bounded(ctx, t.Stall, conn.PgConn.ReceiveMessage)
		if err != nil {
			return nil, fmt.Errorf("a trial of a base backup: %w", err)
		}
		switch m := message.(type) {
		case *pgproto3.NoticeResponse:
			warnings = append(warnings, m.Message)
		case *pgproto3.ErrorResponse:
			return nil, fmt.Errorf("a trial of a base backup: %w", pgconn.ErrorResponseToPgError(m))
		case *pgproto3.CopyOutResponse:
			if !t.Whole {
				return warnings, nil
			}
		case *pgproto3.ReadyForQuery:
			return warnings, nil
		}
	}
}

// request returns the replication command for a server of that major version.
func (t BackupTrial) request(major int) string {
	options := []string{"LABEL '" + datadir.OwnLabel + "'", "PROGRESS"}
	if t.MaxRate > 0 {
		options = append(options, fmt.Sprintf("MAX_RATE %d", t.MaxRate>>10))
	}
	if major < backupOptionsMajor {
		return "BASE_BACKUP " + strings.Join(options, " ") + " FAST NOWAIT"
	}
	return "BASE_BACKUP (" + strings.Join(options, ", ") + ", CHECKPOINT 'fast', WAIT false)"
}

// bounded calls do with a context that expires after wait. Unlike runner.WithTimeout, it does not stretch the wait.
func bounded[T any](ctx context.Context, wait time.Duration, do func(context.Context) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	return do(ctx)
}
