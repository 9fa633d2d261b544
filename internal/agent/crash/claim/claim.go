package claim

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
)

// Claim is the right to handle the postmaster's death.
type Claim struct {
	req      *action.Request
	log      *ocf.Logger
	db       Postgres
	host     Host
	launcher *background.Launcher
	dir      *state.Dir
}

// New returns the Claim of one action.
func New(
	req *action.Request, log *ocf.Logger, db Postgres, host Host, launcher *background.Launcher, dir *state.Dir,
) *Claim {
	return &Claim{req: req, log: log, db: db, host: host, launcher: launcher, dir: dir}
}

// A primary whose postmaster was killed, and whose replay is not worth a failover, is started again where it was, as
// PostgreSQL itself does after the crash of a backend. Pacemaker would demote, stop, start and promote it for
// the same end, with a round of notifications between any two, and nobody can write meanwhile. Its WAL has to be whole: see proveRestart.
//
// Nobody else may be promoted while this server might still come up. So one process alone deals with a death: the
// first to create the death file. If that is the watcher, it may start the server, and every action waits until it
// has. If it is an action, the watcher starts nothing.

const (
	// RestartClaim is the text of the death file as long as the watcher may still start the server.
	RestartClaim = "restart"

	// restartWait bounds the wait for the watcher to launch a server. The watcher gives up before: a stop that fails
	// has the node fenced.
	restartWait = WatcherTimeout + 5*time.Second

	// claimWait is how long a monitor leaves a death for the watcher to find, and claimPart how much of its time at most.
	claimWait = 2 * time.Second
	claimPart = 0.25
)

// ErrRestarting says that the watcher has begun to start a server, and has not come to an end.
var ErrRestarting = errors.New("the crashed PostgreSQL is being started again, and that hangs")

// ClaimRestart creates the death file for the watcher, in one step with its text: an empty one would be taken for an
// action's. After any error the watcher may start nothing. fs.ErrExist says that another process deals with the death.
func (cl *Claim) ClaimRestart() error {
	text := cl.dir.Path(".restart")
	defer func() { _ = cl.host.Remove(text) }()
	err := cl.host.WriteFile(text, []byte(RestartClaim))
	if err == nil {
		err = cl.host.RenameNew(text, cl.DeathFile())
	}
	if err != nil {
		return errors.Join(err, cl.ClaimDeath(ByWatcher))
	}
	lock, err := cl.host.Stat(cl.watchLock())
	if err == nil && lock.Perm == 0 {
		err = errForbidden
	}
	return err
}

// errForbidden says that an action could not create the death file, and has told the watcher by the mode of its lock.
var errForbidden = errors.New("an action has forbidden the watcher to start PostgreSQL")

// ClaimOrAwait is for an action that finds the server dead, or is to end it. After it the watcher starts nothing
// any more. What it has started runs, or has failed.
func (cl *Claim) ClaimOrAwait(ctx context.Context) error {
	err := cl.ClaimDeath(cl.req.Action)
	if err == nil {
		return nil
	}
	if !errors.Is(err, fs.ErrExist) {
		_ = cl.host.Chmod(cl.watchLock(), 0) // a full file system has room for that; on a read-only one the watcher claims nothing
	}
	ctx, cancel := context.WithTimeout(ctx, restartWait)
	defer cancel()
	err = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		if info, err := cl.host.Stat(cl.DeathFile()); err != nil || !info.Own {
			return true, nil //nolint:nilerr // the watcher has made none
		}
		if by, err := cl.host.ReadFile(cl.DeathFile()); err == nil && string(by) != RestartClaim {
			return true, nil
		}
		// A watcher that was killed has left its claim. The lock is free when it is gone, and when the server that
		// it was about to execute runs.
		return cl.watchLockIsFree(), nil
	})
	if err != nil {
		return ErrRestarting
	}
	return nil
}

// TakeOver is ClaimOrAwait for an action that ends the server, also one that the watcher has just started. It does not wait for
// the shutdown of RestartPrimary, which may take longer than restartWait: a stop that fails has the node fenced.
func (cl *Claim) TakeOver(ctx context.Context) error {
	_ = cl.host.EndLockHolder(cl.watchLock(), string(background.RestartPrimary)) // ClaimOrAwait finds out whether that holds it still
	err := cl.ClaimOrAwait(ctx)
	if err == nil {
		_ = cl.host.WriteFile(cl.DeathFile(), []byte(cl.req.Action))
	}
	return err
}

// IsTakenOver says to the watcher that an action ends the server.
func (cl *Claim) IsTakenOver() bool {
	by, err := cl.host.ReadFile(cl.DeathFile())
	return err == nil && !slices.Contains([]string{"", RestartClaim, ByWatcher}, string(by))
}

// LetWatcherClaim keeps a monitor from taking a death away from the watcher, whose ways are quicker than Pacemaker's. A killed
// postmaster looks gone as soon as its exit begins, and the watcher is woken only when the kernel has freed its memory.
func (cl *Claim) LetWatcherClaim(ctx context.Context) {
	if killed, _ := cl.db.HasPidFile(); !killed || !cl.req.Recurring() {
		return
	}
	ctx, cancelPart := timing.Part(ctx, claimPart)
	defer cancelPart()
	ctx, cancel := context.WithTimeout(ctx, claimWait)
	defer cancel()
	_ = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		if _, err := cl.host.Stat(cl.DeathFile()); err == nil {
			return true, nil
		}
		return cl.watchLockIsFree(), nil
	})
}

// ByWatcher is the text of the death file when the watcher has told Pacemaker.
const ByWatcher = string(background.WatchPostmaster)

// DeathFile is the path of a file that is created by the process that reports the postmaster's death, or causes it.
func (cl *Claim) DeathFile() string { return cl.dir.Path(".death") }

// IsReported says that the watcher has just reported the death that a monitor finds. If it has not, the
// monitor reports it.
func (cl *Claim) IsReported() bool {
	by, err := cl.host.ReadFile(cl.DeathFile())
	info, missing := cl.host.Stat(cl.DeathFile())
	return err == nil && missing == nil && string(by) == ByWatcher && system.Within(cl.host, info.Modified, reportedFor)
}

// ClaimDeath creates the death file: this process then deals with the postmaster's death. fs.ErrExist says that another one does.
func (cl *Claim) ClaimDeath(by string) error {
	return cl.host.CreateFile(cl.DeathFile(), []byte(by))
}

// reportedFor is how long a monitor leaves a death to the watcher that reports it. Pacemaker
// begins to recover the instance within a fraction of that.
const reportedFor = 5 * time.Second

// WatcherTimeout bounds what the watcher does after the postmaster's end, but for the replay of a server that it has started.
const WatcherTimeout = 10 * time.Second
