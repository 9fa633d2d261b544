package diverge

import (
	"context"
	"errors"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/wal"
)

// TimelineToVoteFrom returns the timeline on which to start a diverged instance that PostgreSQL has refused to start, and whether
// it should be started at all. failure is the error of that start.
//
// Once a diverged standby has fetched the history file of the new timeline, PostgreSQL targets that one and gives up ("requested
// timeline is not a child of this server's history"). But while there is no primary, an election may wait for this node's vote,
// and nothing can be rejoined. The timeline is the one on which its WAL ends, so that the vote leaves nothing out.
//
// Unlike refusedTimelines, this takes the newest history file for the target even behind a gap. Of the files that restore_command
// has delivered to the failed start, PostgreSQL keeps only that of its target.
func (j *Judge) TimelineToVoteFrom(ctx context.Context, failure error) (wal.Timeline, bool) {
	if !errors.As(failure, new(*datadir.StartupError)) || !j.Conf.SyncGuard || !j.Req.Notify.Present() || len(j.Peers.CurrentPrimaries(ctx)) > 0 {
		return 0, false
	}
	local := j.readFiles(ctx)
	if !local.Known || !local.LocalWAL.Read || !local.Record.Synchronous() {
		return 0, false
	}
	newest, err := j.DB.NewestTimeline()
	if err != nil {
		return 0, false
	}
	target, err := j.Server.History(newest)
	return local.End.Timeline, err == nil && !target.Contains(local.LocalWAL.Replayed) && !j.Server.MayBeBackup() && !j.primaryAnswers(ctx)
}

// primaryAnswers reports whether primary_conninfo leads to a primary. Pacemaker may know of none while one runs, and a diverged
// standby that connects to it could confirm commits that it lacks.
func (j *Judge) primaryAnswers(ctx context.Context) bool {
	s, err := j.firstServer(ctx)
	return err == nil && s.Primary
}
