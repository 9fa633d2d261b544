package pg

import (
	"context"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/command"
)

const (
	// dialWait limits one attempt to connect. If an address has not moved yet the packets are lost, and the kernel would send
	// the first one again only after a second.
	dialWait = 50 * time.Millisecond

	// dialEvery is the pause between two.
	dialEvery = 20 * time.Millisecond

	// askEvery is the pause after a server has answered that it is no new primary. It may be the
	// one that is being promoted, and each question costs it a process.
	askEvery = 100 * time.Millisecond

	// askedWait limits the questions to a server that listens.
	askedWait = time.Second
)

// AwaitPrimary waits until one of the servers that primary_conninfo names has a timeline later than what this standby has, and
// would let it stream or has another log than it holds: it is a new primary. found is false if ctx ended before. Others may
// listen all the time where more than one is named. It works for a standby that cannot be asked, too.
func (i *Instance) AwaitPrimary(ctx context.Context) (u Upstream, found bool, err error) {
	self, err := i.followerAnyway(ctx)
	if err != nil {
		return u, false, err
	}
	configs, err := i.configsOf(ctx, self.conninfo)
	if err != nil {
		return u, false, err
	}
	addresses := lookUp(ctx, configs)
	for ctx.Err() == nil {
		wait := dialEvery
		if anyListens(ctx, addresses) {
			if u, found = i.laterPrimary(ctx, self); found {
				return u, true, nil
			}
			wait = askEvery
		}
		_ = command.Pause(ctx, wait)
	}
	return Upstream{}, false, nil
}

func (i *Instance) laterPrimary(ctx context.Context, self follower) (Upstream, bool) {
	ctx, cancel := context.WithTimeout(ctx, askedWait)
	defer cancel()
	u, err := i.askAs(ctx, self)
	return u, err == nil && u.Timeline > self.end.Timeline && (u.LetsStream() || u.Divergence != nil)
}

// address is one for net.Dial.
type address struct{ network, address string }

// lookUp finds the servers' addresses, once: for a name that may take longer than dialWait.
func lookUp(ctx context.Context, configs []*pgconn.Config) []address {
	ctx, cancel := context.WithTimeout(ctx, askedWait)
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

func anyListens(ctx context.Context, addresses []address) bool {
	for _, a := range addresses {
		dialer := net.Dialer{Timeout: dialWait}
		if c, err := dialer.DialContext(ctx, a.network, a.address); err == nil {
			_ = c.Close()
			return true
		}
	}
	return false
}
