package server

import (
	"context"
	"time"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/remote"
)

// A standby that has replayed its local WAL may still accept no connections, until a primary has sent it more; see
// datadir.Closed. It is a standby like any other. Status, WALPosition and AskPrimary answer for it from its files and
// processes, so that their callers need no rules of their own.

// closedWait is how long a start waits for such a standby to open. As a rule it does so at once.
const closedWait = time.Second

// closedStatus returns the status of a standby that accepts no connections. The end of its WAL may not be flushed yet,
// so the only LSN that counts as held is the minimum recovery point.
//
// It costs a monitor five processes. This is what takes the place of SQL:
//   - The replay has reached the end of the local WAL if the startup process waits for events, or a WAL receiver runs.
//   - The server does not hang if the postmaster answers, and within two minutes the startup process has waited, has
//     read more, or has moved to another file.
//   - The end of the WAL is read from pg_wal, beginning at the REDO location.
//   - The standby is consistent if that end reaches the minimum recovery point, and pg_control has no backup in
//     progress. Before PostgreSQL 18, the refusal of a connection does not say whether consistency or a snapshot is
//     lacking.
//   - The WAL receiver's title, or its open segment, shows whether the standby streams.
//   - The settings come from postgres -C. They are changed in postgresql.auto.conf, with a reload.
func (v *View) closedStatus(ctx context.Context) (query.Status, error) {
	s, err := v.Replay.Closed(ctx)
	if err != nil {
		return query.Status{}, err
	}
	status, err := v.DB.ConfiguredStatus(ctx)
	if err != nil {
		return query.Status{}, err
	}
	if status.Closed = s.Closed; s.Closed != datadir.Inconsistent {
		status.Replay = &s.Control.MinRecovery.LSN
	}
	if s.Streams {
		status.Receiver = &query.Receiver{Status: "streaming", Timeline: s.Replayed.Timeline, End: &s.Replayed.LSN}
	}
	return status, nil
}

// AskPrimary asks the primary what this standby's WAL receiver would ask; see pg.Instance.AskPrimary.
func (v *View) AskPrimary(ctx context.Context) (remote.Upstream, error) {
	up, err := v.DB.AskPrimary(ctx)
	if !query.IsStartingUp(err) || !v.isStartingUp(ctx) { // the primary may have said that
		return up, err
	}
	s, closedErr := v.Replay.Closed(ctx)
	if closedErr != nil {
		return up, err
	}
	if s.Closed == datadir.LacksSnapshot {
		s.End = s.Replayed // the beginning of a record is no divergence
	}
	return v.DB.AskPrimaryClosed(ctx, s.WALPosition)
}

func (v *View) isStartingUp(ctx context.Context) bool {
	conn, err := v.DB.Connect(ctx)
	if err == nil {
		conn.Close()
	}
	return query.IsStartingUp(err)
}
