package leasing

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/lease"
	"pgsqlms/internal/sys/runner"
)

// longestWait is how long the fence agent waits for the end of a lease. One that lasts longer was renewed after
// Corosync had lost the node, and may be renewed again. It suffices for the shortest lease with a token of a second.
const longestWait = 3500 * time.Millisecond

// endPoll is the pause between two looks for sessions that are being terminated.
const endPoll = 5 * time.Millisecond

// connectAll connects to the instance on each node, which may be this one. The caller closes them after an error, too.
func connectAll(ctx context.Context, i *pg.Instance, self string, nodes []string) (connections, error) {
	all := connections{}
	login, err := i.Conninfo(ctx)
	if err != nil || login.Empty() {
		return all, errors.Join(errors.New("primary_conninfo cannot be used"), err)
	}
	var mu sync.Mutex
	var connecting sync.WaitGroup
	for _, node := range nodes {
		connecting.Go(func() {
			connect := func(ctx context.Context) (*query.Conn, error) { return i.ConnectRemote(ctx, login.At(node)) }
			if node == self {
				connect = i.Connect
			}
			conn, failure := connect(ctx)
			mu.Lock()
			defer mu.Unlock()
			if failure != nil {
				err = errors.Join(err, fmt.Errorf("%s: %w", node, failure))
			} else {
				all[node] = conn
			}
		})
	}
	connecting.Wait()
	return all, err
}

// confirm returns nil when the primary's lease has run out, and can never be renewed. Any standby could renew it, so
// all must be given.
//
// Example: the network heals a moment later, and the old primary's last question arrives. If a standby answered it,
// that primary would serve stale reads until Pacemaker has stopped it.
func confirm(ctx context.Context, standbys connections, primary string, watchdogWait time.Duration) error {
	left, err := leaseLeft(ctx, standbys, primary, watchdogWait)
	if err != nil {
		return err
	}
	if left > longestWait {
		return errors.New("it still renews its lease")
	}
	if err := runner.Pause(ctx, max(left, 0)); err != nil {
		return err
	}
	for _, conn := range standbys {
		if err := conn.DenyLeases(ctx); err != nil {
			return err
		}
	}
	if left, err := leaseLeft(ctx, standbys, primary, watchdogWait); err != nil || left > 0 {
		return errors.Join(errors.New("it may have renewed its lease"), err)
	}
	for _, conn := range standbys {
		if err := endSessions(ctx, conn, primary); err != nil {
			return err
		}
	}
	return nil
}

// leaseLeft returns how long the primary may still serve. It is an error if the primary has no lease on one of the
// standbys: it has then lifted its gate, or never had one.
func leaseLeft(
	ctx context.Context, standbys connections, primary string, watchdogWait time.Duration,
) (left time.Duration, err error) {
	var last query.LeaseSession
	for node, conn := range standbys {
		sessions, err := conn.LeaseSessions(ctx, lease.SessionPrefix(primary))
		if err != nil || len(sessions) == 0 || last.Name != "" && sessions[0].Name != last.Name {
			return 0, errors.Join(errors.New("it does not hold one lease on all standbys, such as "+node), err)
		}
		if last.Name == "" || sessions[0].Silent < last.Silent {
			last = sessions[0]
		}
	}
	terms, err := lease.TermsIn(last.Name, primary)
	if err != nil {
		return 0, err
	}
	if last.Silent > terms.Latest() || last.Silent+watchdogWait > terms.Shut {
		return 0, errors.New("its lease has ended too long ago, so it may serve again before it is reset")
	}
	return terms.Earliest() - last.Silent, nil
}

func endSessions(ctx context.Context, conn *query.Conn, primary string) error {
	for {
		found, err := conn.EndLeaseSessions(ctx, lease.SessionPrefix(primary))
		if err != nil || !found {
			return err
		}
		if err := runner.Pause(ctx, endPoll); err != nil {
			return err
		}
	}
}
