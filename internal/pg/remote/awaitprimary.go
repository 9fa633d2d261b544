package remote

import (
	"context"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/sys/runner"
)

const (
	// dialTimeout limits one connection attempt. Until an address has moved, packets to it are lost, and the kernel
	// would retransmit only after a second.
	dialTimeout = 50 * time.Millisecond

	// dialInterval is the time from the beginning of one connection attempt to that of the next.
	dialInterval = 20 * time.Millisecond

	// queryInterval is the pause after a server has turned out not to be a new primary. It may be the one being
	// promoted, and each query costs it a process.
	queryInterval = 100 * time.Millisecond

	// queryTimeout limits the queries to a server that listens.
	queryTimeout = time.Second
)

// AwaitPrimaryAs waits until a server in the standby's primary_conninfo is a new primary for it, or until ctx ends.
func (cl *Client) AwaitPrimaryAs(ctx context.Context, self StandbyState) (u Upstream, found bool, err error) {
	configs, err := cl.configsOf(ctx, self.Conninfo)
	if err != nil {
		return u, false, err
	}
	addresses := lookUp(ctx, configs)
	self.hurried = true
	var timeout PrimaryTimeout
	for awaitListener(ctx, func(ctx context.Context) bool { return anyListens(ctx, addresses) }) {
		u, err = timeout.Ask(ctx, func(ctx context.Context) (Upstream, error) { return cl.AskAs(ctx, self) })
		if err == nil && u.IsNewPrimaryFor(self.End.Timeline) {
			return u, true, nil
		}
		_ = runner.Pause(ctx, queryInterval)
	}
	return Upstream{}, false, nil
}

// PrimaryTimeout limits the questions of AwaitPrimary. It doubles whenever a server was too slow. The time to accept
// the connection does not grow: the list may name a lost server, and more time for it would only delay the failover.
type PrimaryTimeout struct{ extra time.Duration }

// Ask puts one question.
func (t *PrimaryTimeout) Ask(ctx context.Context, ask func(context.Context) (Upstream, error)) (Upstream, error) {
	limit := queryTimeout + t.extra
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	u, err := ask(WithDialTimeout(ctx, queryTimeout))
	if WasTooSlow(ctx, u, err) {
		t.extra += limit
	}
	return u, err
}

// address holds the arguments of net.Dial.
type address struct{ network, address string }

// lookUp resolves the servers' addresses once, because a lookup may take longer than dialTimeout.
func lookUp(ctx context.Context, configs []*pgconn.Config) []address {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var all []address
	for _, c := range configs {
		network, at := pgconn.NetworkAddress(c.Host, c.Port)
		if network != "unix" {
			found, err := c.LookupFunc(ctx, c.Host)
			if err != nil || len(found) == 0 {
				continue
			}
			_, at = pgconn.NetworkAddress(found[0], c.Port)
		}
		all = append(all, address{network, at})
	}
	return all
}

// awaitListener repeats a connection attempt until one succeeds, and returns false if ctx ends first. The attempts
// overlap, because one that began before an address moved would delay the next one until its timeout.
func awaitListener(ctx context.Context, listens func(context.Context) bool) bool {
	attempts, connected := context.WithCancel(ctx)
	defer connected()
	for attempts.Err() == nil {
		go func() {
			if listens(attempts) {
				connected()
			}
		}()
		_ = runner.Pause(attempts, dialInterval)
	}
	return ctx.Err() == nil
}

func anyListens(ctx context.Context, addresses []address) bool {
	for _, a := range addresses {
		dialer := net.Dialer{Timeout: dialTimeout}
		if c, err := dialer.DialContext(ctx, a.network, a.address); err == nil {
			_ = c.Close()
			return true
		}
	}
	return false
}
