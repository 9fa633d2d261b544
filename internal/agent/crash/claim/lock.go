package claim

import (
	"context"
	"io"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/sys/background"
)

// BecomeWatcher makes this process the watcher until it closes the result or ends. It fails if there is another
// watcher.
func (c *Claim) BecomeWatcher() (io.Closer, error) { return c.Host.TryLock(c.lockFile()) }

// ReplaceWatcher ends the watcher, takes its place and removes any earlier claim. It keeps trying, because a monitor
// may start another watcher in between.
func (c *Claim) ReplaceWatcher(ctx context.Context) (lock io.Closer, err error) {
	err = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		if lock, err = c.BecomeWatcher(); err == nil {
			return true, nil
		}
		return false, c.endWatcher()
	})
	if err != nil {
		return nil, err
	}
	_ = c.apply(released) // under the lock, it cannot be a living watcher's claim
	return lock, nil
}

// EnsureWatcher starts a watcher if there is none, and ends one that is older than the installed program.
func (c *Claim) EnsureWatcher(ctx context.Context) {
	if c.Req.Node() == "" { // the action is run by hand, and Pacemaker may not know the instance
		return
	}
	lock, err := c.Host.TryLock(c.lockFile())
	if err != nil { // there is a watcher
		if c.Host.InstalledSince(c.lockFile()) {
			_ = c.endWatcher() // the next monitor starts one from the new program
		}
		return
	}
	_ = c.apply(released) // under the lock, it cannot be a living watcher's claim
	_ = lock.Chmod(0o600) // undoes forbidRestart
	lock.Close()
	if err := c.Launcher.Start(ctx, background.WatchPostmaster); err != nil {
		c.Log.Debugf("a dead postmaster is noticed by the monitors only: %v", err)
	}
}

func (c *Claim) endWatcher() error {
	return c.Host.EndLockHolder(c.lockFile(), string(background.WatchPostmaster))
}

// isLockFree reports whether no watcher lives.
func (c *Claim) isLockFree() bool {
	lock, err := c.Host.TryLock(c.lockFile())
	if err == nil {
		lock.Close()
	}
	return err == nil
}
