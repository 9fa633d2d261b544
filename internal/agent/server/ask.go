package server

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// RoleTimeout bounds the question for the role before a demotion. A primary that hangs
// does not answer, and is shut down all the same.
const RoleTimeout = 3 * time.Second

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

// WALPositionOnDisk is what this node's files hold of the log, and the history of its timeline.
func (srv *View) WALPositionOnDisk(ctx context.Context) (pg.WALPosition, wal.History, error) {
	s, err := srv.db.WALPositionOnDisk(ctx)
	if err != nil {
		srv.log.Infof("what this node holds cannot be read from its files: %v", err)
		return s, wal.History{}, err
	}
	h, err := srv.History(s.End.Timeline)
	return s, h, err
}

// History is the descent of a timeline, or what is known of it without its file.
func (srv *View) History(t wal.Timeline) (wal.History, error) {
	h, err := srv.db.History(t)
	if errors.Is(err, fs.ErrNotExist) {
		srv.log.Warnf("timeline %d has no history file in pg_wal", t)
		return wal.History{Timeline: t}, nil
	}
	return h, err
}

// listenWait is what a postmaster that runs gets to listen, before it writes its status into
// postmaster.pid. A monitor may come into that moment when somebody restarts it.
const listenWait = 2 * time.Second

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

// retryWhileStarting asks again while PostgreSQL starts up or shuts down, until ctx ends, or does
// not listen yet. At the end it says what it was waiting for.
func (srv *View) retryWhileStarting(ctx context.Context, ask func() error) error {
	return askWhile(ctx, srv.startsUp(), ask)
}

// RetryWhileFull is patiently for who needs an answer: it asks again as well while every
// connection slot is taken. Clients that connect as a superuser take those that are reserved
// for administration, too; in a moment one of them may have come to its end. A monitor does
// not: it has pg_control, and little time.
func (srv *View) RetryWhileFull(ctx context.Context, ask func() error) error {
	starts := srv.startsUp()
	return askWhile(ctx, func(err error) bool { return starts(err) || pg.IsTooManyConnections(err) }, ask)
}

func (srv *View) startsUp() (passes func(error) bool) {
	began := time.Now()
	return func(err error) bool {
		return pg.IsStartingUp(err) && !srv.Replay.isRecorded() ||
			pg.IsRefused(err) && time.Since(began) < listenWait && srv.db.PostmasterStatus() == pg.StatusNone && srv.PostmasterRuns()
	}
}

// askWhile asks again while what became of it passes by itself.
func askWhile(ctx context.Context, passes func(error) bool, ask func() error) error {
	var waiting error // said before the time was up
	err := timing.Poll(ctx, timing.ConnectInterval, func() (bool, error) {
		err := ask()
		if err == nil || !passes(err) {
			return true, err
		}
		if !pg.IsRefused(err) {
			waiting = err
		}
		return false, nil
	})
	if waiting != nil && pg.IsTimeout(err) {
		err = waiting
	}
	return err
}

func (srv *View) PostmasterRuns() bool {
	processes, err := srv.db.Processes()
	return err == nil && processes.Postmaster != 0 && !processes.Stopped
}

func (srv *View) Status(ctx context.Context) (pg.Status, error) {
	conn, err := srv.db.Connect(ctx)
	if err != nil {
		return pg.Status{}, err
	}
	defer conn.Close()
	return conn.Status(ctx)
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

func (srv *View) StartupProcess() (pg.Worker, bool) { return startupProcess(srv.db) }

func startupProcess(db Postgres) (pg.Worker, bool) {
	workers, _ := db.Workers()
	for _, w := range workers {
		if w.Kind == pg.Startup {
			return w, true
		}
	}
	return pg.Worker{}, false
}

// FindProcesses looks for the server's processes, for a monitor that has no answer and for a start. After it has found no
// postmaster, the watcher starts none. back says that the watcher had just started one.
func (srv *Server) FindProcesses(ctx context.Context) (found pg.Processes, back bool, err error) {
	found, err = srv.db.Processes()
	if err != nil || found.Postmaster != 0 {
		return found, false, err
	}
	srv.claim.LetWatcherClaim(ctx)
	if err := srv.claim.ClaimOrAwait(ctx); err != nil {
		return found, false, err
	}
	found, err = srv.db.Processes()
	return found, found.Postmaster != 0, err
}

// WALPosition is what the instance says that it holds, or what its files say where it gives no
// answer: its socket may be gone, its role, or the way in that pg_hba.conf left. Nothing is
// received meanwhile, for the WAL receiver is halted.
func (srv *View) WALPosition(ctx context.Context) (pg.WALPosition, error) {
	s, err := srv.db.WALPosition(ctx)
	if err == nil || pg.IsStartingUp(err) {
		return s, err
	}
	if inRecovery, lookErr := srv.db.Recovers(); lookErr != nil || !inRecovery {
		return s, err
	}
	onDisk, diskErr := srv.db.WALPositionOnDisk(ctx)
	if diskErr != nil {
		return s, errors.Join(err, diskErr)
	}
	srv.log.Warnf("PostgreSQL does not say how much WAL it holds, so its files are read: %v", err)
	return onDisk, nil
}

// entryWait is how long a start insists on an answer by SQL, where every connection is taken.
const entryWait = RoleTimeout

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

// IsPromoting asks the instance whether it has been told to promote, and finds that out without SQL where it lets nobody in.
func (srv *View) IsPromoting(ctx context.Context) (promoting bool, err error) {
	err = srv.retryBriefly(ctx, func(ctx context.Context) (err error) { promoting, err = srv.db.Promoting(ctx); return err })
	if err == nil || pg.IsTimeout(err) || pg.IsStartingUp(err) {
		return promoting, err
	}
	return srv.db.PromotingByFiles()
}

// retryBriefly asks again while PostgreSQL starts up, and for entryWait while it has no connection to spare.
func (srv *View) retryBriefly(ctx context.Context, ask func(context.Context) error) error {
	ctx, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	began, starts := time.Now(), srv.startsUp()
	return askWhile(ctx, func(err error) bool {
		return starts(err) || pg.IsTooManyConnections(err) && time.Since(began) < entryWait
	}, func() error { return ask(ctx) })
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

// startupPollInterval is the pause between two connections of AwaitEndOfStartup.
const startupPollInterval = 500 * time.Millisecond
