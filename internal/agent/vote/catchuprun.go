package vote

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/metadata"
)

const (
	// catchUpShare is the share of the remaining time that one attempt may take. The next attempt continues from there.
	catchUpShare = 0.5

	// fetchShare is the share of an attempt that fetching may take.
	fetchShare = 0.7

	// restartShare is the share of the remaining time that a restart of the standby may take.
	restartShare = 0.8
)

// CatchUpState is the CatchUpRunner's part of the state file.
type CatchUpState struct {
	CatchUpFailedAt time.Time `json:"catchUpFailed,omitzero"`
}

// CatchUpRunner has the candidate of a promotion fetch WAL that it lacks, and replay it. Package election decides
// whether it should. Afterwards the candidate votes again, and has to win like any other.
//
// A promotion does not reliably replay WAL that was put into pg_wal: the startup process may be about to take the old
// end for the end, it reads a later timeline only after a failed attempt to stream, and it prefers restore_command's
// file (WaitForWALToBecomeAvailable in xlogrecovery.c). So the replay comes first, and no node is promoted before it
// has ended.
type CatchUpRunner struct {
	action.Env
	State    state.Section[CatchUpState]
	Server   *server.Server
	Ballots  *ballot.Box
	Receiver *hold.Holder
}

// CatchUpJob is one catch-up.
type CatchUpJob struct {
	// Fetch puts WAL into pg_wal, by package walcopy. It is nil if that is done.
	Fetch func(context.Context) error

	// MayRestart allows a restart of the standby if it does not replay that WAL. It is set if no other node can be
	// promoted instead.
	MayRestart bool
}

// Before fetches and replays what the candidate lacks before an election, and reports whether it has tried to. The
// candidate's vote is then out of date, even after an error.
func (r *CatchUpRunner) Before(ctx context.Context, q election.Question) (tried bool, err error) {
	catchUp := q.CatchUp()

	// A promotion does not repeat a fetch that has just failed in its notification: clients would wait twice.
	repeated := r.Req.Action == metadata.Promote &&
		system.Within(r.Host, r.State.Get().CatchUpFailedAt, hold.Timeout)
	job := CatchUpJob{MayRestart: !catchUp.Optional}
	switch {
	case catchUp.Node != "" && !repeated:
		r.Log.Infof("the promotion %s", catchUp)
		job.Fetch = func(ctx context.Context) error { return r.fetch(ctx, catchUp.From) }
	case !q.Candidate.Unreplayed || election.Decide(q).Winner != q.Candidate.Node:
		// Without a fetch, only a winner that has yet to replay an earlier fetch has anything to do.
		return false, nil
	}
	if err = r.Run(ctx, job); err != nil {
		r.State.Update(func(s *CatchUpState) { s.CatchUpFailedAt = r.Host.Now() })
		r.Log.Warnf("this node has not caught up: %v", err)
	}
	return true, err
}

// fetch copies the WAL of a vote from its node, with the user and the password of primary_conninfo.
func (r *CatchUpRunner) fetch(ctx context.Context, from election.Vote) error {
	conninfo, err := r.DB.ConfiguredConninfo(ctx)
	if err == nil {
		err = r.DB.FetchWAL(ctx, conninfo.At(from.Node), from.Position)
	}
	if err != nil {
		return fmt.Errorf("fetching WAL from %s has failed: %w", from.Node, err)
	}
	return nil
}

// Run fetches WAL and has it replayed. WAL that was fetched before an error is replayed, too. The WAL receiver is
// halted afterwards, unless the replay has to continue.
func (r *CatchUpRunner) Run(ctx context.Context, job CatchUpJob) error {
	err := r.attempt(ctx, job)

	// The promote action does not restart a standby whose replay is stuck: Pacemaker does so after the failed
	// promotion.
	stuck := errors.Is(err, errStuck) && job.MayRestart && r.Req.Action != metadata.Promote
	if !stuck && !errors.Is(err, errClosed) {
		return err
	}
	r.Log.Warnf("%v: the standby is started again, without restore_command", err)

	// A long replay continues without this action, which needs the rest of its time to step back. Example: the restart
	// of n2 replays for longer than the notification may take. If n2 kept its score, its promotion would begin and
	// fail, and Pacemaker would restart n2 and with it the replay.
	restarting, cancel := timing.Part(ctx, restartShare)
	defer cancel()
	if err := r.Server.RestartStandbyWithoutArchive(restarting); err != nil {
		return err
	}
	if err := r.Receiver.HaltForVote(ctx); err != nil {
		return err
	}
	return r.attempt(ctx, job)
}

// attempt fetches once, and waits for the replay.
func (r *CatchUpRunner) attempt(ctx context.Context, job CatchUpJob) (fetchErr error) {
	wait, cancel := timing.Part(ctx, catchUpShare)
	defer cancel()
	if job.Fetch != nil {
		fetching, cancel := timing.Part(wait, fetchShare)
		defer cancel()
		fetchErr = job.Fetch(fetching)
	}
	fetched, err := r.Server.WALPosition(wait)
	if err != nil || !fetched.Unreplayed {
		return errors.Join(fetchErr, err)
	}

	// The hold may have stopped the startup process, so the replay needs the hold to end. No earlier vote may stand
	// then. Example: n2 has voted LSN 100, and its resumed WAL receiver confirms LSN 200 to n1, which has outlived its
	// fencing. With the old vote of n2, n3 could win without that commit.
	if !r.Ballots.Withdraw(wait) {
		return errors.Join(fetchErr, ballot.ErrNoAnswer)
	}
	if fetched.Closed != datadir.NotClosed {
		return errors.Join(fetchErr, errClosed)
	}
	r.Receiver.Release()
	if err := r.awaitReplay(wait, fetched); err != nil {
		return errors.Join(fetchErr, err)
	}
	return errors.Join(fetchErr, r.Receiver.HaltForVote(ctx))
}
