package assess

import (
	"context"
	"errors"
	"strconv"
	"time"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/sys/runner"
)

// A standby whose WAL the primary has removed may still get it from the archive. Only PostgreSQL knows which file it
// needs, and whether it can use what it gets, so its replay is watched. That asks the primary, or sleeps for
// wal_retrieve_retry_interval, only after restore_command has failed (WaitForWALToBecomeAvailable in xlogrecovery.c).

const (
	// replayLookInterval is the pause between two checks of the replay. Beside a slow archive, it does not sleep, and
	// is seen to wait only while the primary refuses it.
	replayLookInterval = 20 * time.Millisecond

	// attemptTime is how long the primary usually takes to refuse a WAL receiver.
	attemptTime = time.Second

	// longestRetry is the longest wal_retrieve_retry_interval with which the replay is watched. That takes up to three
	// intervals, and prints nothing.
	longestRetry = 10 * time.Second
)

// isWALRemoved reports whether the primary has removed the WAL that this standby needs next.
func (f *Facts) isWALRemoved() bool { return f.Upstream.Cause.Removed() || f.Asked.Cause.Removed() }

// awaitsWAL reports whether the replay of a running standby has come to the end of the WAL that it can get without a
// primary.
func (f *Facts) awaitsWAL(ctx context.Context, i survey.Instance) bool {
	const delay, retry = "recovery_min_apply_delay", "wal_retrieve_retry_interval"
	if f.Asked.Replaying || f.Asked.Delayed || f.Local.Report.ReplayPaused {
		return false
	}
	bounded, cancel := runner.WithTimeout(ctx, dataWait)
	defer cancel()
	settings, err := Queries{i}.RejoinSettings(bounded, delay, retry)
	milliseconds, _ := strconv.Atoi(settings[retry])
	mayBeDelayed := f.IsClosed() && settings[delay] != "0"
	look := func(i *pg.Instance) (replayLook, error) { return lookAtReplay(i, mayBeDelayed) }
	return err == nil && staysOutOfWAL(ctx, time.Duration(milliseconds)*time.Millisecond,
		func() (replayLook, error) { return survey.Look(ctx, i, look) })
}

// replayLook is what the processes show of a replay at one moment.
type replayLook struct {
	outOfWAL bool
	excused  bool // it streams, is halted for a vote, or the agent has it do without the archive
}

// lookAtReplay examines the processes. The startup process waits for its delay, and for a reader, as it does for WAL.
func lookAtReplay(i *pg.Instance, mayBeDelayed bool) (replayLook, error) {
	r, err := i.Recovery()
	processes, unlisted := i.Processes()
	restore, postmaster := i.StartedWith(restored.Setting)
	sleeps := r.Waits && !r.Receiver && !mayBeDelayed && !i.HasConflict() && i.RestoreRunsFor() == 0
	return replayLook{
		outOfWAL: sleeps || r.Receiver && r.ReceiverAge < attemptTime, // an older receiver may be the same one again
		excused: r.Streams || len(processes.Frozen) > 0 ||
			postmaster != 0 && (restore == "" || restored.IsPaused(restore)),
	}, errors.Join(err, unlisted)
}

// staysOutOfWAL reports whether the replay is out of WAL, and again after its next attempt. Once is not enough: a pause
// of restore_command may just have ended. If the next attempt is too far away, the archive may still have the WAL.
func staysOutOfWAL(ctx context.Context, retry time.Duration, look func() (replayLook, error)) bool {
	if retry > longestRetry {
		return false
	}
	retry += attemptTime
	var first time.Time
	for end := time.Now().Add(3 * retry); time.Now().Before(end); {
		switch now, err := look(); {
		case err != nil || now.excused:
			return false
		case now.outOfWAL && first.IsZero():
			first = time.Now()
		case now.outOfWAL && time.Since(first) > retry:
			return true
		}
		if runner.Pause(ctx, replayLookInterval) != nil {
			return false
		}
	}
	return false
}
