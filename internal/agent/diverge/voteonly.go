package diverge

import (
	"context"
	"errors"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// TimelineToVoteFrom returns the timeline on which to start a diverged instance that PostgreSQL has refused to start,
// and whether it should be started at all. failure is the error of that start.
//
// Example: n2 begins timeline 6 at LSN 200. n3 has replayed timeline 5 up to LSN 300, and fetches the new history file.
// From then on PostgreSQL targets timeline 6, and refuses to start n3 ("requested timeline is not a child of this
// server's history"). n2 is lost, and the election waits for the vote of n3. No rejoin is possible without a primary,
// so the wait would not end.
//
// The result is the timeline on which the node's WAL ends, so that the vote leaves nothing out.
func (d *Detector) TimelineToVoteFrom(ctx context.Context, failure error) (wal.Timeline, bool) {
	refusedByPostgreSQL := errors.As(failure, new(*datadir.StartupError))
	if !refusedByPostgreSQL || !d.Req.Notify.Present() {
		return 0, false
	}

	// An election waits for a vote only with the guard, without a primary, and with synchronous replication.
	if !d.Conf.SyncGuard || len(d.Peers.CurrentPrimaries(ctx)) > 0 {
		return 0, false
	}
	local := d.readFiles(ctx)
	if !local.Known || !local.LocalWAL.Read || !local.Record.Synchronous() {
		return 0, false
	}

	// Unlike refusedTimelines, this takes the newest history file for the target even behind a gap. Of the files that
	// restore_command has delivered to the failed start, PostgreSQL keeps only the file of its target.
	newest, err := d.DB.NewestTimeline()
	if err != nil {
		return 0, false
	}
	target, err := d.Server.History(newest)
	cannotReachTarget := err == nil && !target.Contains(local.LocalWAL.Replayed)
	return local.End.Timeline, cannotReachTarget && !d.Server.MayBeBackup() && !d.primaryAnswers(ctx)
}

// primaryAnswers reports whether primary_conninfo leads to a primary. After a wrong fencing, one runs that Pacemaker
// does not know of. A diverged node that is started for its vote would connect to that primary, and could confirm
// commits that it lacks (invariant 2).
func (d *Detector) primaryAnswers(ctx context.Context) bool {
	s, err := d.firstServer(ctx)
	return err == nil && s.Primary
}
