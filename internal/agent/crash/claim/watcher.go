package claim

import (
	"errors"
	"time"
)

// WatcherTimeout bounds what the watcher does after the postmaster's death, except waiting for the replay of a server
// that it has started. Actions rely on it, see restartTimeout.
const WatcherTimeout = 10 * time.Second

// errForbidden means that an action could not create the death file, and has cleared the mode of the lock file instead.
var errForbidden = errors.New("an action has forbidden the watcher to start PostgreSQL")

// ClaimRestart claims the right to start the server, for the holder of the watcher's lock. After any error the caller
// must not start it. fs.ErrExist means that another process handles the death.
func (c *Claim) ClaimRestart() error {
	defer func() { _ = c.Host.Remove(c.temporaryFile()) }()
	if err := c.apply(watcherClaims); err != nil {
		return errors.Join(err, c.apply(watcherCannotClaim))
	}
	lock, err := c.Host.Stat(c.lockFile())
	if err == nil && lock.Perm == 0 {
		err = errForbidden
	}
	return err
}

// EndRestart lets the waiting actions go on: they can find the server now, or none is coming. It works on a full file
// system.
func (c *Claim) EndRestart() error { return c.apply(restartEnds) }

// MarkReported records that the watcher reports the death to Pacemaker. See IsReported.
func (c *Claim) MarkReported() error { return c.apply(watcherReports) }

// LeaveToMonitor records that the watcher does nothing about the death, so that the next monitor reports it without
// waiting.
func (c *Claim) LeaveToMonitor() error { return c.apply(watcherDeclines) }

// Release removes the claim, so that the next death can be claimed.
func (c *Claim) Release() error { return c.apply(released) }

// IsTakenOver reports whether an action has claimed the death or is stopping the server.
func (c *Claim) IsTakenOver() bool { return c.State() == TakenByAction }
