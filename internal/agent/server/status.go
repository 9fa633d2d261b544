package server

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// RoleTimeout bounds the question for the role before a demotion. A primary that hangs
// does not answer, and is shut down all the same.
const RoleTimeout = 3 * time.Second

// startupPollInterval is the pause between two connections of AwaitEndOfStartup.
const startupPollInterval = 500 * time.Millisecond

func (srv *View) Status(ctx context.Context) (pg.Status, error) {
	conn, err := srv.db.Connect(ctx)
	if err != nil {
		return pg.Status{}, err
	}
	defer conn.Close()
	return conn.Status(ctx)
}

// AwaitStatus asks PostgreSQL for its state, and asks again while it starts up or shuts
// down, as long as the action has time, or does not listen yet.
func (srv *View) AwaitStatus(ctx context.Context) (status pg.Status, err error) {
	ctx, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	err = srv.retryWhileStarting(ctx, func() error {
		status, err = srv.Status(ctx)
		return err
	})
	return status, err
}

// AwaitEndOfStartup waits until the server no longer reports that it is starting up. It fails if the postmaster is gone.
func (srv *View) AwaitEndOfStartup(ctx context.Context) error {
	return timing.Poll(ctx, startupPollInterval, func() (bool, error) {
		_, err := srv.Status(ctx)
		if err != nil && !srv.PostmasterRuns() {
			return false, err
		}
		return !pg.IsStartingUp(err), nil
	})
}

// StatusOrRole asks the instance that runs for its state, and where it lets nobody in, pg_control for
// its role: a start is not refused for that.
func (srv *View) StatusOrRole(ctx context.Context) (pg.Status, error) {
	var status pg.Status
	err := srv.retryBriefly(ctx, func(ctx context.Context) (err error) { status, err = srv.Status(ctx); return err })
	if err == nil || pg.IsTimeout(err) || pg.IsStartingUp(err) {
		return status, err
	}
	standby, unseen := srv.db.IsStandbyByFiles(ctx)
	if unseen != nil {
		return pg.Status{}, errors.Join(err, unseen)
	}
	srv.log.Warnf("PostgreSQL runs and refuses the agent's connection, its role is taken from pg_control: %v", err)
	return pg.Status{InRecovery: standby}, nil
}

// IsStandby says whether there is nothing to demote. A standby that was told to promote,
// by an action that has failed since or was killed, answers as one, and would become a
// second primary by itself. Nothing takes the order back but a restart: so it is shut
// down as a primary is. PostgreSQL removes what is left of an order when it starts.
func (srv *View) IsStandby(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, RoleTimeout)
	defer cancel()
	if srv.req.StoppedNext() {
		if _, err := srv.Status(ctx); pg.IsStartingUp(err) {
			return false // it recovers from a crash, and need not come to the end of that
		}
	}
	if !srv.inRecovery(ctx) {
		return false
	}
	promoting, err := srv.db.Promoting(ctx)
	switch {
	case err != nil:
		srv.log.Warnf("cannot tell whether the standby in %s is being promoted, it is shut down: %v", srv.conf.DataDir, err)
		return false
	case promoting:
		srv.log.Warnf("the instance in %s is being promoted, it is shut down before it is a primary", srv.conf.DataDir)
		return false
	}
	return srv.inRecovery(ctx) // no order: there was none, or it has been carried out meanwhile
}

func (srv *View) inRecovery(ctx context.Context) bool {
	status, err := srv.AwaitStatus(ctx)
	return err == nil && status.InRecovery
}

// IsPromoting asks the instance whether it has been told to promote, and finds that out without SQL where it lets nobody in.
func (srv *View) IsPromoting(ctx context.Context) (promoting bool, err error) {
	err = srv.retryBriefly(ctx, func(ctx context.Context) (err error) { promoting, err = srv.db.Promoting(ctx); return err })
	if err == nil || pg.IsTimeout(err) || pg.IsStartingUp(err) {
		return promoting, err
	}
	return srv.db.PromotingByFiles()
}

// ConnectToPrimary gives up soon on one that hangs: the transition waits for it.
func (srv *View) ConnectToPrimary(ctx context.Context) (system.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, RoleTimeout)
	defer cancel()
	conn, err := srv.db.Connect(ctx)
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
