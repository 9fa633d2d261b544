package claim

import (
	"context"

	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
)

// TakeWatch takes the watcher's lock, and ends the watcher for that. A monitor may start another one in between.
func (cl *Claim) TakeWatch(ctx context.Context) (lock system.Lock, err error) {
	err = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		if lock, err = cl.LockWatch(); err == nil {
			return true, nil
		}
		return false, cl.host.EndLockHolder(cl.watchLock(), string(background.WatchPostmaster))
	})
	return lock, err
}

// EnsureWatcher sees to it that one process watches the postmaster.
func (cl *Claim) EnsureWatcher(ctx context.Context) {
	if cl.req.Node() == "" { // a person runs the action, and Pacemaker may know nothing of the instance
		return
	}
	lock, err := cl.LockWatch()
	if err != nil { // there is one
		if cl.host.InstalledSince(cl.watchLock()) {
			_ = cl.host.EndLockHolder(cl.watchLock(), string(background.WatchPostmaster)) // the next monitor starts one of this program
		}
		return
	}
	_ = cl.host.Remove(cl.DeathFile()) // under the lock: it is no watcher's claim
	_ = lock.Chmod(0o600)              // see ClaimOrAwait
	lock.Close()
	if err := cl.launcher.Start(ctx, background.WatchPostmaster); err != nil {
		cl.log.Debugf("a dead postmaster is noticed by the monitors only: %v", err)
	}
}

// LockWatch takes the lock that a watcher holds as long as it lives.
func (cl *Claim) LockWatch() (system.Lock, error) { return cl.host.TryLock(cl.watchLock()) }

// watchLockIsFree says that no watcher lives.
func (cl *Claim) watchLockIsFree() bool {
	lock, err := cl.LockWatch()
	if err == nil {
		lock.Close()
	}
	return err == nil
}

func (cl *Claim) watchLock() string { return cl.dir.Path(".watch") }
