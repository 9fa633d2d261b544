package record

import (
	"cmp"
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/recordfile"
	"pgsqlms/internal/wal"
)

// A node's vote counts only if its WAL reaches as far as it has before. Each monitor notes that LSN in the state file, and some of them
// in the record file. If the data was replaced, the node may have acknowledged more than any monitor has seen. The LSN is then unknown
// until the primary says how far it has written.

const (
	// heldInterval is the time between two writes of the LSN to the disk, while it advances.
	heldInterval = 10 * time.Second

	// heldTimeout is how long a monitor waits for such a write, which goes on without it.
	heldTimeout = 200 * time.Millisecond
)

// FlushedLSN returns the LSN that this node's WAL must reach for its vote to count.
func (rk *Keeper) FlushedLSN() wal.LSN { return max(rk.State.Get().FlushedLSN, rk.Stored().FlushedLSN) }

// CheckData finds out whether the data of a stopped instance was replaced, and stores that with its system identifier.
func (rk *Keeper) CheckData(ctx context.Context, control datadir.ControlData) {
	if rk.Stored().IsEmpty() { // only the record can tell whether this node should have stored something
		if _, err := rk.ReconcileBriefly(ctx); err != nil && !rk.Server.MayBeBackup() {
			return // the file stays empty, so that the next read of the record decides
		}
	}
	// A rejoin removes only WAL after the fork, and the noted LSN may lie there.
	rejoined := rk.DB.IsRejoined()
	if rejoined && rk.FlushedLSN() != election.FlushedLSNUnknown {
		rk.lowerFlushedLSN(ctx, min(rk.FlushedLSN(), control.Checkpoint))
	}
	replaced := !rejoined && rk.Server.MayBeBackup() || rk.isReplaced(ctx, control)
	if replaced {
		rk.State.Save(func(st *State) { st.FlushedLSN = election.FlushedLSNUnknown })
	}
	rk.StoreOrLog(ctx, func(s election.Stored) election.Stored {
		if s = s.ForSystem(control.SystemIdentifier); replaced {
			s.FlushedLSN = election.FlushedLSNUnknown
		}
		return s
	})
}

// isReplaced reports whether the data is of another system, or lacks WAL that it has had.
func (rk *Keeper) isReplaced(ctx context.Context, control datadir.ControlData) bool {
	held := rk.FlushedLSN()
	switch {
	case held == election.FlushedLSNUnknown, !rk.Stored().IsAbout(control.SystemIdentifier):
		return true
	case control.Replayed().LSN >= held:
		return false
	}
	found, err := rk.DB.WALPositionOnDisk(ctx)
	if err != nil || !found.Read || found.End.LSN >= held { // the vote compares the position again
		return false
	}
	rk.Log.Warnf("the WAL in %s ends at %s, but this node has held WAL up to %s: "+
		"its vote does not count until it has caught up with a primary", rk.Conf.DataDir, found.End.LSN, held)
	return true
}

// BoundFlushedLSN replaces an unknown LSN before a start or a demotion, if the primary answers. Without a record, no commit is known to be at stake.
func (rk *Keeper) BoundFlushedLSN(ctx context.Context) {
	if rk.FlushedLSN() != election.FlushedLSNUnknown {
		return
	}
	if record, err := rk.ReconcileBriefly(ctx); err == nil && record != nil && !rk.Req.NoOtherPrimary() {
		rk.boundByPrimary(ctx, record)
	}
}

// boundByPrimary lowers the LSN to the end of the primary's WAL, which has every commit that this node has acknowledged.
func (rk *Keeper) boundByPrimary(ctx context.Context, record *election.Record) {
	wait, cancel := command.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	s, err := rk.DB.FirstServer(wait)
	ownSystem := s.System == cmp.Or(rk.Stored().System, s.System)
	if err != nil || !s.Primary || !ownSystem || s.End >= rk.FlushedLSN() {
		return
	}
	if !record.IsServedBy(s.System, s.Timeline) { // it may be from before the end of that primary's promotion
		record, _ = rk.ReconcileBriefly(ctx)
	}
	if record.IsServedBy(s.System, s.Timeline) {
		rk.lowerFlushedLSN(ctx, s.End)
	}
}

func (rk *Keeper) lowerFlushedLSN(ctx context.Context, to wal.LSN) {
	rk.State.Update(func(st *State) { st.FlushedLSN = to })
	rk.StoreOrLog(ctx, func(s election.Stored) election.Stored { s.FlushedLSN = to; return s })
}

// NoteFlushedLSN notes how much WAL a monitor has found.
func (rk *Keeper) NoteFlushedLSN(ctx context.Context, status query.Status) {
	switch {
	case status.Flushed() >= rk.FlushedLSN():
	case !status.InRecovery && rk.Req.RolePromoted():
		rk.lowerFlushedLSN(ctx, 0)
	case status.Streams():
		asking, cancel := timing.ForSlowStep(ctx, timing.MonitorShare)
		defer cancel()
		rk.boundByPrimary(asking, rk.Stored().Record)
	}
	held := election.FlushedLSNAfter(rk.FlushedLSN(), status.Flushed())
	rk.State.Update(func(st *State) { st.FlushedLSN = held })
	rk.storeFlushedLSN(ctx, held)
}

// storeFlushedLSN writes the LSN to the record file if that is due. A failure only leaves an earlier LSN there.
func (rk *Keeper) storeFlushedLSN(ctx context.Context, held wal.LSN) {
	before := rk.Stored()
	storedAt := func(st *State) *time.Time { return &st.FlushedLSNStoredAt }
	if before.FlushedLSN >= held || !before.Record.Synchronous() || !rk.State.Due(rk.Host, heldInterval, storedAt) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, heldTimeout)
	defer cancel()
	after := before
	after.FlushedLSN = held
	if err := rk.Disk.Replace(ctx, recordfile.Encode(before), recordfile.Encode(after)); err != nil {
		rk.Log.Debugf("the end of this node's WAL is not stored yet: %v", err)
	}
}

// Identify gives a primary's record the system identifier if it lacks one, and reports whether it has.
func (rk *Keeper) Identify(ctx context.Context, r *election.Record) bool {
	if r.System != "" || system.Within(rk.Host, rk.State.Get().SystemUnreadAt, timing.VerifyInterval) {
		return false
	}
	control, err := rk.DB.Control(ctx)
	if err != nil {
		rk.State.Update(func(st *State) { st.SystemUnreadAt = rk.Host.Now() })
	}
	r.System = control.SystemIdentifier
	return r.System != ""
}
