package server

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
)

// roleTimeout bounds the query for the role before a demotion. A primary that hangs does not answer, and is shut down
// anyway.
const roleTimeout = 3 * time.Second

// startupPollInterval is the pause between two connections of AwaitEndOfStartup.
const startupPollInterval = 500 * time.Millisecond

// Status connects once and returns the server's status. That of a closed standby is taken from its files.
func (v *View) Status(ctx context.Context) (query.Status, error) {
	conn, err := v.DB.Connect(ctx)
	if query.IsStartingUp(err) {
		if status, closedErr := v.closedStatus(ctx); closedErr == nil {
			return status, nil
		}
	}
	if err != nil {
		return query.Status{}, err
	}
	defer conn.Close()
	return conn.Status(ctx)
}

// AwaitStatus returns the server's status. It retries while the server starts up, shuts down or does not listen yet,
// for timing.AnswerShare of the remaining time.
func (v *View) AwaitStatus(ctx context.Context) (status query.Status, err error) {
	ctx, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	err = v.retryWhileStarting(ctx, func() error {
		status, err = v.Status(ctx)
		return err
	})
	return status, err
}

// AwaitEndOfStartup waits until the server has replayed its local WAL. It fails if the postmaster is gone.
func (v *View) AwaitEndOfStartup(ctx context.Context) error {
	return timing.Poll(ctx, startupPollInterval, func() (bool, error) {
		_, err := v.Status(ctx)
		if err != nil && !v.PostmasterRuns() {
			return false, err
		}
		return !query.IsStartingUp(err), nil
	})
}

// StatusOrRole returns the status of a running server. If that refuses the agent's connection, the result has only the
// role, taken from pg_control: a start does not fail for that reason.
func (v *View) StatusOrRole(ctx context.Context) (query.Status, error) {
	var status query.Status
	err := v.retryBriefly(ctx, func(ctx context.Context) (err error) { status, err = v.Status(ctx); return err })
	if err == nil || query.IsTimeout(err) || query.IsStartingUp(err) {
		return status, err
	}
	standby, filesErr := v.DB.IsStandbyByFiles(ctx)
	if filesErr != nil {
		return query.Status{}, errors.Join(err, filesErr)
	}
	v.Log.Warnf("PostgreSQL runs and refuses the agent's connection, its role is taken from pg_control: %v", err)
	return query.Status{InRecovery: standby}, nil
}

// IsStandby reports whether there is nothing to demote.
//
// A standby may have been told to promote by an action that has since failed or been killed. It still answers as a
// standby, and would become a second primary by itself. Only a restart cancels the request, so it is shut down like a
// primary. PostgreSQL removes a leftover promote file when it starts.
func (v *View) IsStandby(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, roleTimeout)
	defer cancel()
	if v.Req.StoppedNext() {
		if _, err := v.Status(ctx); query.IsStartingUp(err) {
			return false // it is in crash recovery, which it need not finish
		}
	}
	if !v.inRecovery(ctx) {
		return false
	}
	promoting, err := v.DB.Promoting(ctx)
	switch {
	case err != nil:
		v.Log.Warnf("cannot tell whether the standby in %s is being promoted, it is shut down: %v", v.Conf.DataDir, err)
		return false
	case promoting:
		v.Log.Warnf("the instance in %s is being promoted, it is shut down before it is a primary", v.Conf.DataDir)
		return false
	}
	return v.inRecovery(ctx) // a promotion may have completed since the first query
}

func (v *View) inRecovery(ctx context.Context) bool {
	status, err := v.AwaitStatus(ctx)
	return err == nil && status.InRecovery
}

// IsPromoting reports whether the standby has been told to promote. If it refuses the agent's connection, its files are
// read.
func (v *View) IsPromoting(ctx context.Context) (promoting bool, err error) {
	err = v.retryBriefly(ctx, func(ctx context.Context) (err error) {
		if promoting, err = v.DB.Promoting(ctx); query.IsStartingUp(err) && v.Replay.HasEnded(ctx) {
			promoting, err = v.DB.PromotingByFiles()
		}
		return err
	})
	if err == nil || query.IsTimeout(err) || query.IsStartingUp(err) {
		return promoting, err
	}
	return v.DB.PromotingByFiles()
}

// ConnectToPrimary connects to the server, and fails if it is a standby. It gives up after roleTimeout, because the
// transition waits.
func (v *View) ConnectToPrimary(ctx context.Context) (system.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, roleTimeout)
	defer cancel()
	conn, err := v.DB.Connect(ctx)
	if err != nil {
		return nil, err
	}
	inRecovery, err := conn.InRecovery(ctx)
	if err == nil && inRecovery {
		err = errors.New("it is a standby")
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}
