package claim

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/sys/background"
)

const (
	// restartTimeout bounds an action's wait for the watcher to launch the server. It must exceed WatcherTimeout, so
	// that the watcher gives up first: a failed stop gets the node fenced.
	restartTimeout = 15 * time.Second

	// yieldTimeout is how long a monitor waits for the watcher to claim a death, and yieldShare the most of its
	// remaining time that it spends on that.
	yieldTimeout = 2 * time.Second
	yieldShare   = 0.25

	// reportValidity is how long a monitor relies on the watcher's report. Pacemaker begins to recover the instance
	// within a fraction of that.
	reportValidity = 5 * time.Second
)

// ErrRestarting means that the watcher has begun to start the server and has not finished in time.
var ErrRestarting = errors.New("the crashed PostgreSQL is being started again, and that hangs")

// LetWatcherClaim makes a recurring monitor wait briefly for the watcher to claim a death, because the watcher recovers
// faster than Pacemaker. A killed postmaster looks gone as soon as it begins to exit, but the watcher wakes up only
// when the kernel has freed the postmaster's memory.
func (c *Claim) LetWatcherClaim(ctx context.Context) {
	if killed, _ := c.DB.HasPidFile(); !killed || !c.Req.Recurring() {
		return
	}
	ctx, cancelShare := timing.Part(ctx, yieldShare)
	defer cancelShare()
	ctx, cancel := context.WithTimeout(ctx, yieldTimeout)
	defer cancel()
	_ = timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		_, err := c.Host.Stat(c.deathFile())
		return err == nil || c.isLockFree(), nil
	})
}

// ClaimOrAwait claims the death for this action, or waits for the watcher that has claimed it. After it has succeeded
// the watcher starts nothing, and a server that the watcher did start is running or has failed.
func (c *Claim) ClaimOrAwait(ctx context.Context) error {
	err := c.apply(actionFindsDead)
	if err == nil {
		return nil
	}
	if !errors.Is(err, fs.ErrExist) {
		c.forbidRestart()
	}
	ctx, cancel := context.WithTimeout(ctx, restartTimeout)
	defer cancel()
	if timing.Poll(ctx, timing.PollInterval, func() (bool, error) { return !c.watcherMayStart(), nil }) != nil {
		return ErrRestarting
	}
	return nil
}

// forbidRestart clears the mode of the lock file, which makes ClaimRestart fail. That works on a full file system. On a
// read-only one the watcher cannot claim anything either.
func (c *Claim) forbidRestart() { _ = c.Host.Chmod(c.lockFile(), 0) }

// watcherMayStart reports whether the watcher may still start the server.
func (c *Claim) watcherMayStart() bool {
	if info, err := c.Host.Stat(c.deathFile()); err != nil || !info.Own {
		return false // the watcher has created none
	}
	// A killed watcher leaves its claim behind. Its lock is free once it is gone and the server that it was about to
	// execute runs.
	return !c.State().rulesOutRestart() && !c.isLockFree()
}

// TakeOver is ClaimOrAwait for an action that stops the server, even one that the watcher has just started. It ends a
// restart on request instead of waiting for it: that shutdown may take longer than restartTimeout, and a failed stop
// gets the node fenced.
func (c *Claim) TakeOver(ctx context.Context) error {
	// ClaimOrAwait sees whether it still holds the lock
	_ = c.Host.EndLockHolder(c.lockFile(), string(background.RestartPrimary))
	err := c.ClaimOrAwait(ctx)
	if err == nil {
		_ = c.apply(actionTakesOver)
	}
	return err
}

// IsReported reports whether the watcher has just reported the death to Pacemaker. If not, the monitor must.
func (c *Claim) IsReported() bool {
	s := c.State()
	info, err := c.Host.Stat(c.deathFile())
	return s == Reported && err == nil && system.Within(c.Host, info.Modified, reportValidity)
}
