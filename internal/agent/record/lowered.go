package record

import (
	"context"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/wal"
)

// commitReadInterval is the time between two readings of synchronous_commit from the files. Each starts a process.
const commitReadInterval = 5 * time.Second

// Annotate brings what a primary's record says of its instance up to date, and reports whether that has changed.
// flushed is each standby's flush LSN, by application name.
func (rc *Recorder) Annotate(
	ctx context.Context, r *election.Record, status query.Status, flushed map[string]wal.LSN,
) bool {
	before := r.Lowered
	r.Lowered = rc.lowered(ctx, r, status, flushed)
	return rc.Identify(ctx, r) || r.Lowered != before
}

// lowered returns the value for election.Record.Lowered.
//
// Raising the setting does not end it at once. Example: n1 acknowledges a commit with synchronous_commit=off while its
// standbys lag. The setting is raised, and n1 is lost. No standby has the commit.
func (rc *Recorder) lowered(
	ctx context.Context, r *election.Record, status query.Status, flushed map[string]wal.LSN,
) string {
	if len(r.Sync) == 0 || !r.Synchronous() {
		return ""
	}
	value, known := rc.serverCommit(ctx, status)
	switch raisedAt := rc.State.Get().CommitRaisedAt; {
	case !known:
		return r.Lowered
	case settings.Caution(query.CommitSetting, value) != "":
		rc.State.Update(func(st *State) { st.CommitRaisedAt = 0 })
		return value
	case r.Lowered == "" || r.Sync[0].HasFlushed(raisedAt, flushed):
		rc.State.Update(func(st *State) { st.CommitRaisedAt = 0 })
		return ""
	case raisedAt == 0:
		rc.State.Update(func(st *State) { st.CommitRaisedAt = status.Current.LSN })
	}
	return r.Lowered
}

// serverCommit returns the server's synchronous_commit, unless this action does not find it out.
func (rc *Recorder) serverCommit(ctx context.Context, status query.Status) (value string, known bool) {
	if status.SynchronousCommit != query.CommitHidden {
		return status.SynchronousCommit, true
	}
	if !rc.State.Due(rc.Host, commitReadInterval, func(st *State) *time.Time { return &st.CommitReadAt }) {
		return "", false
	}
	found, err := rc.DB.Settings(ctx, query.CommitSetting)
	if err != nil {
		rc.Log.Debugf("%s cannot be read from the files: %v", query.CommitSetting, err)
	}
	return found[query.CommitSetting], err == nil
}
