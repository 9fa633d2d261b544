package diverge

import (
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/wal"
)

const (
	// recordTimeoutAtStart bounds reading the record before a start. It exceeds a monitor's timeout, because a node that has
	// just booted is busy.
	recordTimeoutAtStart = 4500 * time.Millisecond

	// forkTimeout bounds reading the WAL at a switch point.
	forkTimeout = 750 * time.Millisecond
)

// decide adds to f the facts that Verdict asks for, one at a time, and returns the final verdict.
func (j *Judge) decide(ctx context.Context, o Occasion, f *Facts) Result {
	var deadline time.Time // of the question to the primary, if the record has to be read within it, too
	for {
		switch v := Verdict(o, *f); v.Need {
		case NeedNothing:
			return v
		case NeedLocal:
			local := j.readLocal(ctx, o)
			f.Local = &local
		case NeedAnswer:
			if o != BeforeStart && o != Halted {
				deadline = time.Now().Add(timing.StandbyQueryTimeout)
			}
			answer := j.askPrimary(ctx, o, f.Local)
			f.Answer = &answer
		case NeedRecord:
			record := j.readRecord(ctx, deadline)
			f.Record = &record
		case NeedStored:
			stored := j.Records.StoredIfComplete()
			f.Stored = &stored
		}
	}
}

// askPrimary asks the server in primary_conninfo. Before a start it presents the WAL on the disk, which local has.
func (j *Judge) askPrimary(ctx context.Context, o Occasion, local *Local) (a Answer) {
	if o == Halted {
		return AskPatiently(ctx, timing.StandbyQueryTimeout, j.DB.AskPrimaryOrUseFiles)
	}
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	if o == BeforeStart {
		a.Upstream, a.Err = j.DB.AskPrimaryOffline(ctx, local.LocalWAL)
	} else if a.Upstream, a.Err = j.Server.AskPrimary(ctx); a.Err != nil {
		j.Log.Infof("the primary cannot be asked whether this standby may follow: %v", a.Err)
	}
	return a
}

// AskPatiently asks the primary for a standby that may not stream until there is an answer. If either server is too slow for the timeout,
// it asks again with a share of the monitor's time. An absent primary gets no more time, because a failover waits for this monitor.
func AskPatiently(ctx context.Context, timeout time.Duration, ask func(context.Context) (remote.Upstream, error)) (a Answer) {
	short, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if a.Upstream, a.Err = ask(short); !remote.WasTooSlow(short, a.Upstream, a.Err) {
		return a
	}
	long, cancel := timing.ForSlowStep(ctx, timing.MonitorShare)
	defer cancel()
	a.Upstream, a.Err = ask(long)
	return a
}

// readRecord reads the record that is to confirm the primary's answer. The deadline may be zero.
func (j *Judge) readRecord(ctx context.Context, deadline time.Time) RecordRead {
	if !deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	record, err := j.Records.ReconcileBriefly(ctx)
	if err != nil {
		j.Log.Warnf("it is not known whether this standby can follow the primary, as the promotion record cannot be read: %v", err)
	}
	return RecordRead{Record: record, Err: err}
}

// readLocal reads the local WAL position that counts on an occasion, and the record.
func (j *Judge) readLocal(ctx context.Context, o Occasion) Local {
	switch o {
	case BeforeStart, RefusedTimeline:
		return j.readFilesAtStart(ctx, o)
	case HoldExpired:
		return j.readFiles(ctx)
	default:
		return j.readReplayed(ctx)
	}
}

// readFilesAtStart reads the WAL on the disk even if there is no record, because the primary can be asked instead.
func (j *Judge) readFilesAtStart(ctx context.Context, o Occasion) Local {
	held, h, err := j.Server.WALPositionOnDisk(ctx)
	if err != nil {
		return Local{}
	}
	wait, cancel := context.WithTimeout(ctx, recordTimeoutAtStart)
	defer cancel()
	record, err := j.Records.Reconcile(wait)
	if err != nil && o == BeforeStart {
		j.Log.Warnf("the primary is asked whether this node can follow it, as the promotion record cannot be read: %v", err)
	}
	return Local{Known: true, LocalWAL: held, History: h, End: j.endPastFork(ctx, record, h, held), Record: record}
}

// readFiles reads the WAL on the disk, if there is a record to compare it with.
func (j *Judge) readFiles(ctx context.Context) Local {
	record, err := j.Records.ReconcileBriefly(ctx)
	if err != nil || record == nil {
		return Local{}
	}
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	held, h, err := j.Server.WALPositionOnDisk(wait)
	if err != nil {
		return Local{}
	}
	return Local{Known: true, LocalWAL: held, History: h, End: j.endPastFork(ctx, record, h, held), Record: record}
}

// readReplayed asks the standby for its replay position, if there is a record to compare it with.
func (j *Judge) readReplayed(ctx context.Context) Local {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	record, err := j.Records.Reconcile(ctx)
	if err != nil || record == nil {
		return Local{}
	}
	var h wal.History
	held, err := j.Server.WALPosition(ctx)
	if err == nil {
		h, err = j.Server.History(held.Replayed.Timeline)
	}
	if err != nil {
		j.Log.Infof("this standby cannot tell whether it is on the cluster's timelines: %v", err)
		return Local{}
	}
	return Local{Known: true, LocalWAL: held, History: h, End: held.Replayed, Record: record}
}

// endPastFork returns the end of the local WAL, as far as it matters. It reads once more at the point where the record's history, or the
// promotion that has begun, leaves the local timeline. The WAL may have been too long to be read in time. It may also continue after
// damage: streaming would repair that, and PostgreSQL would then replay the rest.
func (j *Judge) endPastFork(ctx context.Context, record *election.Record, h wal.History, held datadir.WALPosition) wal.Position {
	if record == nil {
		return held.End
	}
	theirs := record.LatestHistory()
	fork, found := wal.Fork(theirs, h)
	if !found || fork.Timeline == theirs.Timeline || fork.LSN < held.End.LSN || held.Read && fork.LSN == held.End.LSN {
		return held.End
	}
	ctx, cancel := context.WithTimeout(ctx, forkTimeout)
	defer cancel()
	end := j.DB.EndAfter(ctx, fork, theirs)
	begun := len(record.Next) > 0 && fork.Timeline == theirs.Parent().Timeline && end.Timeline != fork.Timeline // its number is unknown
	if end == fork || begun {
		return held.End
	}
	return end
}
