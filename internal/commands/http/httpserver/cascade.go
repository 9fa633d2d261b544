package httpserver

import (
	"context"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// primaryWait is how long a cascading standby waits for the primary's answer.
const primaryWait = databaseWait / 2

// askPrimaryLSN returns the primary's position for a cascading standby, whose WAL receiver only knows that of its
// upstream. It is zero if the primary does not answer, or is on another timeline.
func askPrimaryLSN(ctx context.Context, i survey.Instance, d Database) wal.LSN {
	ctx, cancel := context.WithTimeout(ctx, primaryWait)
	defer cancel()
	c, err := survey.Query(ctx, i, (*pg.Instance).Conninfo)
	if err != nil {
		return 0
	}
	primary, err := survey.Ask(ctx, i, func(of *pg.Instance) (remote.Source, error) {
		return of.AskSource(ctx, c, "", wal.Position{}, wal.Position{})
	})
	if err != nil || primary.End.Timeline != d.End.Timeline {
		return 0
	}
	return max(primary.End.LSN, d.Receive)
}
