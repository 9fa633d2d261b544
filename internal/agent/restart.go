package agent

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
)

// A primary whose postmaster was killed, and whose replay is not worth a failover, is started again where it was, as
// PostgreSQL itself does after the crash of a backend. Pacemaker would demote, stop, start and promote it for
// the same end, with a round of notifications between any two, and nobody can write meanwhile. Its WAL has to be whole: see proveRestart.
//
// Nobody else may be promoted while this server might still come up. So one process alone deals with a death: the
// first to create the death file. If that is the watcher, it may start the server, and every action waits until it
// has. If it is an action, the watcher starts nothing.

const (
	// restartClaim is the text of the death file as long as the watcher may still start the server.
	restartClaim = "restart"

	// restartWait bounds the wait for the watcher to launch a server. The watcher gives up before: a stop that fails
	// has the node fenced.
	restartWait = judgeWait + 5*time.Second

	// claimWait is how long a monitor leaves a death for the watcher to find, and claimPart how much of its time at most.
	claimWait = 2 * time.Second
	claimPart = 0.25
)

// errRestarting says that the watcher has begun to start a server, and has not come to an end.
var errRestarting = errors.New("the crashed PostgreSQL is being started again, and that hangs")

// recoverInPlace starts a crashed primary again, and says whether it accepts connections.
func (cr *crashHandler) recoverInPlace(ctx context.Context) bool {
	launched, err := cr.server.launchInPlace(ctx)
	if err == nil {
		// No action waits for the replay, so it may outlast the watcher's time. The monitors see whether it makes progress.
		replay, cancel := context.WithTimeout(context.WithoutCancel(ctx), replayWatched)
		defer cancel()
		err = cr.server.awaitInPlace(replay, launched)
	}
	if err != nil {
		cr.log.Warnf("the crashed primary could not be started in place: %v", err)
	}
	return err == nil
}

// restartInPlace starts a primary again, and returns when it accepts connections.
func (srv *serverControl) restartInPlace(ctx context.Context) error {
	server, err := srv.launchInPlace(ctx)
	if err != nil {
		return err
	}
	return srv.awaitInPlace(ctx, server)
}

// launchInPlace returns when the actions can find the server. claimRestart has succeeded before.
func (srv *serverControl) launchInPlace(ctx context.Context) (system.Launched, error) {
	defer func() { _ = srv.host.OverwriteFile(srv.claim.deathFile(), nil) }() // the actions find the server then, or none is coming
	if err := srv.noteRestart(); err != nil {                                 // without the note it would start the server again and again
		return nil, err
	}
	if err := srv.endOrphans(ctx); err != nil {
		return nil, err
	}
	srv.clearStaleLock()
	srv.prepareOutput()
	server, err := srv.db.Launch(ctx)
	if err == nil {
		// A server in its first moments may not be found by its working directory, and a stop would end without it.
		err = poll(ctx, pollInterval, func() (bool, error) {
			ended, _ := server.Exited()
			return ended || srv.db.PostmasterStatus() != pg.StatusNone, nil
		})
	}
	return server, err
}

func (srv *serverControl) awaitInPlace(ctx context.Context, server system.Launched) error {
	err := poll(ctx, pollInterval, func() (bool, error) {
		if ended, how := server.Exited(); ended {
			return false, srv.ended(how)
		}
		return srv.db.PostmasterStatus() == pg.StatusReady, nil
	})
	if err == nil {
		_ = srv.noteRestart() // the standbys have connectGrace from now on
	}
	return err
}

// restartedFile is the path of an empty file whose time is that of the last restart in place.
func (srv *serverControl) restartedFile() string { return srv.dir.path(".restarted") }

func (srv *serverControl) noteRestart() error { return srv.host.WriteFile(srv.restartedFile(), nil) }

func (srv *serverControl) restartedWithin(d time.Duration) bool {
	info, err := srv.host.Stat(srv.restartedFile())
	return err == nil && system.Within(srv.host, info.Modified, d)
}

// claimRestart creates the death file for the watcher, in one step with its text: an empty one would be taken for an
// action's. After any error the watcher may start nothing. fs.ErrExist says that another process deals with the death.
func (cl *deathClaim) claimRestart() error {
	text := cl.dir.path(".restart")
	defer cl.host.Remove(text)
	err := cl.host.WriteFile(text, []byte(restartClaim))
	if err == nil {
		err = cl.host.RenameNew(text, cl.deathFile())
	}
	if err != nil {
		return errors.Join(err, cl.claimDeath(byWatcher))
	}
	lock, err := cl.host.Stat(cl.watchLock())
	if err == nil && lock.Perm == 0 {
		err = errForbidden
	}
	return err
}

// errForbidden says that an action could not create the death file, and has told the watcher by the mode of its lock.
var errForbidden = errors.New("an action has forbidden the watcher to start PostgreSQL")

// claimOrAwait is for an action that finds the server dead, or is to end it. After it the watcher starts nothing
// any more. What it has started runs, or has failed.
func (cl *deathClaim) claimOrAwait(ctx context.Context) error {
	err := cl.claimDeath(cl.req.Action)
	if err == nil {
		return nil
	}
	if !errors.Is(err, fs.ErrExist) {
		_ = cl.host.Chmod(cl.watchLock(), 0) // a full file system has room for that; on a read-only one the watcher claims nothing
	}
	ctx, cancel := context.WithTimeout(ctx, restartWait)
	defer cancel()
	err = poll(ctx, pollInterval, func() (bool, error) {
		if info, err := cl.host.Stat(cl.deathFile()); err != nil || !info.Own {
			return true, nil //nolint:nilerr // the watcher has made none
		}
		if by, err := cl.host.ReadFile(cl.deathFile()); err == nil && string(by) != restartClaim {
			return true, nil
		}
		// A watcher that was killed has left its claim. The lock is free when it is gone, and when the server that
		// it was about to execute runs.
		return cl.watchLockIsFree(), nil
	})
	if err != nil {
		return errRestarting
	}
	return nil
}

// takeOver is claimOrAwait for an action that ends the server, also one that the watcher has just started. It does not wait for
// the shutdown of restartPrimary, which may take longer than restartWait: a stop that fails has the node fenced.
func (cl *deathClaim) takeOver(ctx context.Context) error {
	_ = cl.host.EndLockHolder(cl.watchLock(), string(restartAction)) // claimOrAwait finds out whether that holds it still
	err := cl.claimOrAwait(ctx)
	if err == nil {
		_ = cl.host.WriteFile(cl.deathFile(), []byte(cl.req.Action))
	}
	return err
}

// isTakenOver says to the watcher that an action ends the server.
func (cl *deathClaim) isTakenOver() bool {
	by, err := cl.host.ReadFile(cl.deathFile())
	return err == nil && !slices.Contains([]string{"", restartClaim, byWatcher}, string(by))
}

// findProcesses looks for the server's processes, for a monitor that has no answer and for a start. After it has found no
// postmaster, the watcher starts none. back says that the watcher had just started one.
func (srv *serverControl) findProcesses(ctx context.Context) (found pg.Processes, back bool, err error) {
	found, err = srv.db.Processes()
	if err != nil || found.Postmaster != 0 {
		return found, false, err
	}
	srv.claim.letWatcherClaim(ctx)
	if err := srv.claim.claimOrAwait(ctx); err != nil {
		return found, false, err
	}
	found, err = srv.db.Processes()
	return found, found.Postmaster != 0, err
}

// letWatcherClaim keeps a monitor from taking a death away from the watcher, whose ways are quicker than Pacemaker's. A killed
// postmaster looks gone as soon as its exit begins, and the watcher is woken only when the kernel has freed its memory.
func (cl *deathClaim) letWatcherClaim(ctx context.Context) {
	if killed, _ := cl.db.HasLock(); !killed || !cl.req.Recurring() {
		return
	}
	ctx, cancelPart := part(ctx, claimPart)
	defer cancelPart()
	ctx, cancel := context.WithTimeout(ctx, claimWait)
	defer cancel()
	_ = poll(ctx, pollInterval, func() (bool, error) {
		if _, err := cl.host.Stat(cl.deathFile()); err == nil {
			return true, nil
		}
		return cl.watchLockIsFree(), nil
	})
}

// byWatcher is the text of the death file when the watcher has told Pacemaker.
const byWatcher = string(watchAction)

// A second crash within restartInterval is left to Pacemaker, which may have a better node.
const restartInterval = 5 * time.Minute
