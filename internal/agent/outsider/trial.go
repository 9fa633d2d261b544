package outsider

import (
	"cmp"
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/background"
)

const (
	// LockSuffix ends the name of the file that a trial locks.
	LockSuffix = ".outsider"

	// TrialTimeout bounds a trial.
	TrialTimeout = 2 * time.Minute

	// trialPause is the least time between two trials.
	trialPause = 5 * time.Second

	// trialValidity is how long a successful trial counts. It exceeds any usual interval of a monitor.
	trialValidity = 3 * time.Minute
)

// State is this package's part of the state file. It decides only whether a promotion is attempted.
type State struct {
	Trial       Trial       `json:"outsiderTrial,omitzero"`
	TrialResult TrialResult `json:"outsiderTried,omitzero"`
}

// Trial is what the next trial is to try.
type Trial struct {
	Job      election.Fetch `json:"job"`
	Own      wal.Position   `json:"own"`
	CaughtUp wal.Position   `json:"caughtUp,omitzero"` // where its WAL would end after a catch-up from another node
}

// TrialResult is what the last trial has found.
type TrialResult struct {
	At      time.Time `json:"at"`
	From    wal.LSN   `json:"from"` // the end of this node's WAL then
	Failure string    `json:"failure,omitempty"`
}

// Fetchable reports whether a recent trial has succeeded.
func (f *Fetcher) Fetchable() bool {
	last := f.State.Get().TrialResult
	return last.Failure == "" && system.Within(f.Host, last.At, trialValidity)
}

// ForgetTrial is called after a nomination that has relied on a trial. If that promotion is refused, the next one needs
// a new trial. Otherwise the refusals could add up to migration-threshold.
func (f *Fetcher) ForgetTrial() { f.State.Update(func(s *State) { s.TrialResult.At = time.Time{} }) }

// Try has the leader of a waiting election start a trial, if one is due. It returns the notice to show: why the last
// one has failed, or else the usual one.
func (f *Fetcher) Try(
	ctx context.Context, me election.Vote, o election.Outcome, usual nodestatus.Notice,
) (_ nodestatus.Notice, err error) {
	if !o.Fetch.Needed() || o.Leader != me.Node {
		return usual, nil
	}
	last, pause := f.State.Get().TrialResult, trialPause
	if last.Failure == "" { // renewed in time, since the election may still wait for something else that expires
		pause = trialValidity / 2
	}
	if !system.Within(f.Host, last.At, pause) {
		f.State.Update(func(s *State) { s.Trial = Trial{o.Fetch, me.Position, o.PositionAfterCatchUp()} })
		err = f.Launcher.Start(ctx, background.TryOutsiders)
	}
	if last.Failure == "" {
		return usual, err
	}
	return nodestatus.Notice{Text: o.Unfetched(last.Failure)}, err
}

// RunTrial is the body of the background process. A long backlog is left to PostgreSQL's own restore_command as long as
// that makes progress, because a promotion has little time. After that, the trial leaves out what another node will
// send: the outsiders may lack it.
func (f *Fetcher) RunTrial(ctx context.Context) (ocf.ExitCode, error) {
	lock, err := f.Host.TryLock(f.Dir.Path(LockSuffix))
	if err != nil {
		return ocf.Success, nil // another trial is running
	}
	defer lock.Close()
	before := f.State.Get()
	if !before.Trial.Job.Needed() { // the state was reset meanwhile
		return ocf.Success, nil
	}
	result := TrialResult{From: before.Trial.Own.LSN}
	from, stalled := before.Trial.Own, before.TrialResult.From == result.From
	if stalled {
		from = cmp.Or(before.Trial.CaughtUp, from)
	}
	if _, err = f.scan(ctx, &scan{job: before.Trial.Job, own: from}); err != nil &&
		(!stalled || !errors.Is(err, errFarAhead)) {
		result.Failure = err.Error()
	}
	result.At = f.Host.Now()
	f.State.Save(func(s *State) { s.TrialResult = result })
	return ocf.Success, nil
}
