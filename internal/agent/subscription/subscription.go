package subscription

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/background"
)

const (
	// LockSuffix names the file that the background process locks.
	LockSuffix = ".subscriptions"

	// Timeout is that of the background process.
	Timeout = time.Minute

	readLimit   = 100 * time.Millisecond // for the monitor's query
	changeLimit = 5 * time.Second        // for each statement of the background process
	retryPause  = 10 * time.Second       // after a failure
)

// State is the Corrector's part of the state file.
type State struct {
	SubscriptionFailedAt time.Time `json:"subscriptionFailed,omitzero"`
}

// Corrector changes the synchronous_commit of subscriptions from off to on. None of its failures fails an action.
type Corrector struct {
	action.Env
	State    state.Section[State]
	Launcher *background.Launcher
	Dir      *state.Dir
	Records  *record.Recorder
}

// Monitor starts the background process if a subscription needs the change. The monitor does not make it, because
// ALTER SUBSCRIPTION may wait for a lock, and runs the database's event triggers.
func (c *Corrector) Monitor(ctx context.Context, status query.Status) {
	if !status.MaySubscribe || system.Within(c.Host, c.State.Get().SubscriptionFailedAt, retryPause) ||
		status.SynchronousStandbyNames == "" && !c.Records.Stored().Record.Synchronous() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	conn, off, err := c.findOff(ctx, "", readLimit)
	if err == nil {
		if conn.Close(); len(off) == 0 {
			return
		}
	}
	// After an error, the process asks again with more patience.
	c.noteFailure(c.Launcher.Start(ctx, background.AlterSubscriptions))
}

// Alter is the body of the background process. Its commits need not be durable: after a crash or a failover, the next
// primary finds the subscription as it was.
func (c *Corrector) Alter(ctx context.Context) (ocf.ExitCode, error) {
	lock, err := c.Host.TryLock(c.Dir.Path(LockSuffix))
	if err != nil {
		return ocf.Success, nil // another such process is running
	}
	defer lock.Close()
	conn, off, err := c.findOff(ctx, "", changeLimit)
	if err == nil {
		conn.Close()
	}
	c.noteFailure(err)
	for _, s := range off {
		if err := c.alter(ctx, s); err != nil {
			c.noteFailure(fmt.Errorf("%s: %w", s, err))
		}
	}
	return ocf.Success, nil
}

// alter changes one subscription, unless the administrator has done so since it was found.
func (c *Corrector) alter(ctx context.Context, s query.Subscription) error {
	ctx, cancel := context.WithTimeout(ctx, 2*changeLimit)
	defer cancel()
	conn, off, err := c.findOff(ctx, s.Database, changeLimit)
	if err != nil {
		return err
	}
	defer conn.Close()
	if !slices.Contains(off, s) {
		return nil
	}
	if err := conn.MakeWait(ctx, s); err != nil {
		return err
	}
	c.Log.Infof("synchronous_commit of %s is changed from off to on, so that a failover loses none of its rows; "+
		"to skip the wait for a standby, set it to local", s)
	return nil
}

// findOff connects to a database, and returns the subscriptions of all databases whose synchronous_commit is off.
func (c *Corrector) findOff(
	ctx context.Context, database string, limit time.Duration,
) (conn system.Subscriber, off []query.Subscription, err error) {
	if conn, err = c.DB.OpenSubscriber(ctx, database); err != nil {
		return nil, nil, err
	}
	if err = conn.LimitWaits(ctx, limit); err == nil {
		off, err = conn.Subscriptions(ctx)
	}
	if err != nil {
		conn.Close()
		return nil, nil, err
	}
	return conn, slices.DeleteFunc(off, func(s query.Subscription) bool { return !settings.IsOff(s.Commit) }), nil
}

// noteFailure warns of an error, if there is one, and pauses the attempts.
func (c *Corrector) noteFailure(err error) {
	if err != nil {
		c.State.Save(func(st *State) { st.SubscriptionFailedAt = c.Host.Now() })
		c.Log.Warnf("a subscription may still have synchronous_commit off, and lose rows in a failover: %v", err)
	}
}
