package assess

import (
	"cmp"
	"context"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/runner"
)

// WALFiles reads an instance's WAL, and has a server compare it with its own. pg.Instance documents each method.
type WALFiles interface {
	StoppedEnd(ctx context.Context, c datadir.RejoinControl) (replayed, end wal.Position, err error)
	ReplayEnd(ctx context.Context, c datadir.ControlData, from wal.Position) (wal.Position, error)
	HasCommit(ctx context.Context, c datadir.ControlData, after wal.LSN, end wal.Position) (bool, error)
	AskSource(ctx context.Context, c pg.Conninfo, replayed, end wal.Position) (remote.Source, error)
}

// HeldWAL is the WAL of an instance that answers no query. It is zero if that is not known.
type HeldWAL struct {
	replayed, end wal.Position
	needs         wal.Position // where its replay stops short of the minimum recovery point; usually zero
}

// ReadWAL reads the WAL of a stopped or closed instance, and sets End, EndErr and EndsEarly.
func (f *Facts) ReadWAL(ctx context.Context, files WALFiles) (held HeldWAL) {
	if !f.Stopped() && !f.IsClosed() || f.DiskErr != nil || f.DataDirState.Changed {
		return held
	}
	ctx, cancel := runner.WithTimeout(ctx, endWait)
	defer cancel()
	held.replayed, held.end, f.EndErr = files.StoppedEnd(ctx, f.Disk)
	if f.End = held.end; f.Disk.MinRecovery.IsZero() || f.DataDirState.Labeled {
		// until a start, pg_control has the source's checkpoint
		return held
	}
	end, err := files.ReplayEnd(ctx, f.Disk.ControlData, wal.Position{
		Timeline: f.Disk.Timeline, LSN: cmp.Or(f.Disk.Redo, f.Disk.Checkpoint),
	})
	if f.EndsEarly = err == nil && end.LSN < f.Disk.MinRecovery.LSN; f.EndsEarly {
		held.needs = end
	}
	return held
}

// SearchCommits sets HasCommit, if the data have diverged and replication is asynchronous.
func (f *Facts) SearchCommits(ctx context.Context, files WALFiles) {
	diverged := cmp.Or(f.Upstream.Divergence, f.Asked.Divergence)
	if diverged == nil || f.DiskErr != nil || f.IsSynchronous() {
		return
	}
	ctx, cancel := runner.WithTimeout(ctx, endWait)
	defer cancel()
	end := cmp.Or(f.End, f.Local.Report.End)
	f.HasCommit = maybe.Of(files.HasCommit(ctx, f.Disk.ControlData, diverged.Left.LSN, end))
}

// CompareWith describes a server, and whether the instance could stream from it. One that is not consistent has data up
// to its minimum recovery point, and needs the WAL from before that.
func (h HeldWAL) CompareWith(ctx context.Context, files WALFiles, c pg.Conninfo) (remote.Source, error) {
	source, err := files.AskSource(ctx, c, h.replayed, h.end)
	if err != nil || source.Divergence != nil || h.needs.IsZero() {
		return source, err
	}
	earlier, err := files.AskSource(ctx, c, h.needs, h.needs)
	source.Refusal, source.Cause = earlier.Refusal, earlier.Cause
	return source, err
}
