package diverge

import (
	"context"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

const (
	// recordTimeoutAtStart bounds reading the record before a start. It exceeds a monitor's timeout, because a node
	// that has just booted is busy.
	recordTimeoutAtStart = 4500 * time.Millisecond

	// forkTimeout bounds reading the WAL at a switch point.
	forkTimeout = 750 * time.Millisecond
)

// decide adds to facts what Verdict asks for, one fact at a time, and returns the final verdict. Each fact costs a
// call, so a healthy standby pays only for the first check that decides.
func (d *Detector) decide(ctx context.Context, occasion Occasion, facts *Facts) Result {
	var deadline time.Time // of the question to the primary, if the record has to be read within it, too
	for {
		switch result := Verdict(occasion, *facts); result.Need {
		case NeedNothing:
			return result
		case NeedLocal:
			local := d.readLocal(ctx, occasion)
			facts.Local = &local
		case NeedAnswer:
			if occasion != BeforeStart && occasion != Halted {
				deadline = time.Now().Add(timing.StandbyQueryTimeout)
			}
			answer := d.askPrimary(ctx, occasion, facts.Local)
			facts.Answer = &answer
		case NeedRecord:
			record := d.readRecord(ctx, deadline)
			facts.Record = &record
		case NeedStored:
			stored := d.Records.StoredIfComplete()
			facts.Stored = &stored
		}
	}
}

// askPrimary asks the server in primary_conninfo. Before a start it presents the WAL on the disk, which local has.
func (d *Detector) askPrimary(ctx context.Context, occasion Occasion, local *Local) (answer Answer) {
	if occasion == Halted {
		return AskPatiently(ctx, timing.StandbyQueryTimeout, d.DB.AskPrimaryOrUseFiles)
	}
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	if occasion == BeforeStart {
		answer.Upstream, answer.Err = d.DB.AskPrimaryOffline(ctx, local.LocalWAL)
	} else if answer.Upstream, answer.Err = d.Server.AskPrimary(ctx); answer.Err != nil {
		d.Log.Infof("the primary cannot be asked whether this standby may follow: %v", answer.Err)
	}
	return answer
}

// AskPatiently asks the primary on behalf of a standby that may not stream until there is an answer. If either server
// is too slow for the timeout, it asks again with a share of the monitor's time. Otherwise a standby on a slow machine
// would never get the answer, and never stream.
//
// If no server has accepted the connection, there is no second attempt. Example: n1 has lost power while the monitor of
// n2 asks it. Pacemaker waits for that monitor before it begins the failover. For the same reason, the second
// attempt gives each server only timeout to accept the connection: the host list may name n1 and a slow standby.
func AskPatiently(
	ctx context.Context, timeout time.Duration, ask func(context.Context) (remote.Upstream, error),
) (answer Answer) {
	short, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if answer.Upstream, answer.Err = ask(short); !remote.WasTooSlow(short, answer.Upstream, answer.Err) {
		return answer
	}
	long, cancel := timing.ForSlowStep(ctx, timing.MonitorShare)
	defer cancel()
	answer.Upstream, answer.Err = ask(remote.WithDialTimeout(long, timeout))
	return answer
}

// readRecord reads the record that is to confirm the primary's answer. The deadline may be zero.
func (d *Detector) readRecord(ctx context.Context, deadline time.Time) RecordRead {
	if !deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline)
		defer cancel()
	}
	record, err := d.Records.ReconcileBriefly(ctx)
	if err != nil {
		d.Log.Warnf("it is not known whether this standby can follow the primary, "+
			"as the promotion record cannot be read: %v", err)
	}
	return RecordRead{Record: record, Err: err}
}

// readLocal reads the local WAL position that counts on an occasion, and the record.
func (d *Detector) readLocal(ctx context.Context, o Occasion) Local {
	switch o {
	case BeforeStart, RefusedTimeline:
		return d.readFilesAtStart(ctx, o)
	case HoldExpired:
		return d.readFiles(ctx)
	default:
		return d.readReplayed(ctx)
	}
}

// readFilesAtStart reads the WAL on the disk even if there is no record, because the primary can be asked instead.
func (d *Detector) readFilesAtStart(ctx context.Context, occasion Occasion) Local {
	onDisk, history, err := d.Server.WALPositionOnDisk(ctx)
	if err != nil {
		return Local{}
	}
	wait, cancel := context.WithTimeout(ctx, recordTimeoutAtStart)
	defer cancel()
	record, err := d.Records.Reconcile(wait)
	if err != nil && occasion == BeforeStart {
		d.Log.Warnf("the primary is asked whether this node can follow it, "+
			"as the promotion record cannot be read: %v", err)
	}
	end := d.endPastFork(ctx, record, history, onDisk)
	return Local{Known: true, LocalWAL: onDisk, History: history, End: end, Record: record}
}

// readFiles reads the WAL on the disk, if there is a record to compare it with.
func (d *Detector) readFiles(ctx context.Context) Local {
	record, err := d.Records.ReconcileBriefly(ctx)
	if err != nil || record == nil {
		return Local{}
	}
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	onDisk, history, err := d.Server.WALPositionOnDisk(wait)
	if err != nil {
		return Local{}
	}
	end := d.endPastFork(ctx, record, history, onDisk)
	return Local{Known: true, LocalWAL: onDisk, History: history, End: end, Record: record}
}

// readReplayed asks the standby for its replay position, if there is a record to compare it with.
func (d *Detector) readReplayed(ctx context.Context) Local {
	ctx, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	record, err := d.Records.Reconcile(ctx)
	if err != nil || record == nil {
		return Local{}
	}
	var history wal.History
	position, err := d.Server.WALPosition(ctx)
	if err == nil {
		history, err = d.Server.History(position.Replayed.Timeline)
	}
	if err != nil {
		d.Log.Infof("this standby cannot tell whether it is on the cluster's timelines: %v", err)
		return Local{}
	}
	return Local{Known: true, LocalWAL: position, History: history, End: position.Replayed, Record: record}
}

// endPastFork returns the end of the local WAL, or at least a position past the fork if any WAL is found there. It
// reads once more at the point where the record's history, or the promotion that has begun, leaves the local timeline.
//
// Example: n2 has left the timeline of n1 at LSN 200, and the WAL of n1 continues up to LSN 300. The first reading
// stops at LSN 100, because the WAL is too long to be read in time, or is damaged there. So n1 seems able to follow n2.
// Streaming would repair the damage, and PostgreSQL would then replay the diverged rest.
func (d *Detector) endPastFork(
	ctx context.Context, record *election.Record, history wal.History, onDisk datadir.WALPosition,
) wal.Position {
	if record == nil {
		return onDisk.End
	}
	clusterHistory := record.LatestHistory()
	fork, found := wal.Fork(clusterHistory, history)
	hasSwitchPoint := found && fork.Timeline != clusterHistory.Timeline
	endsPastFork := fork.LSN < onDisk.End.LSN
	endsAtFork := onDisk.Read && fork.LSN == onDisk.End.LSN
	if !hasSwitchPoint || endsPastFork || endsAtFork {
		return onDisk.End
	}
	ctx, cancel := context.WithTimeout(ctx, forkTimeout)
	defer cancel()
	end := d.DB.EndAfter(ctx, fork, clusterHistory)

	// The record does not know which timeline an unfinished promotion has begun. Example: n2 is promoted at LSN 200,
	// and n3 streams the new timeline up to LSN 300 before the record shows its number. That WAL is no divergence.
	leftByAttempt := len(record.Next) > 0 && fork.Timeline == clusterHistory.Parent().Timeline
	mayFollowAttempt := leftByAttempt && end.Timeline != fork.Timeline
	if end == fork || mayFollowAttempt {
		return onDisk.End
	}
	return end
}
