package pg

import (
	"context"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/command"
)

const (
	// dialTimeout limits one attempt to connect. If an address has not moved yet the packets are lost, and the kernel would send
	// the first one again only after a second.
	dialTimeout = 50 * time.Millisecond

	// dialInterval is the pause between two.
	dialInterval = 20 * time.Millisecond

	// queryInterval is the pause after a server has answered that it is no new primary. It may be the
	// one that is being promoted, and each question costs it a process.
	queryInterval = 100 * time.Millisecond

	// queryTimeout limits the questions to a server that listens.
	queryTimeout = time.Second
)

// AwaitPrimary waits until one of the servers that primary_conninfo names has a timeline later than what this standby has, and
// would let it stream or has another log than it holds: it is a new primary. found is false if ctx ended before. Others may
// listen all the time where more than one is named. It works for a standby that cannot be asked, too.
func (i *Instance) AwaitPrimary(ctx context.Context) (u Upstream, found bool, err error) {
	self, err := i.standbyStateOrOffline(ctx)
	if err != nil {
		return u, false, err
	}
	configs, err := i.configsOf(ctx, self.conninfo)
	if err != nil {
		return u, false, err
	}
	addresses := lookUp(ctx, configs)
	for ctx.Err() == nil {
		wait := dialInterval
		if anyListens(ctx, addresses) {
			if u, found = i.laterPrimary(ctx, self); found {
				return u, true, nil
			}
			wait = queryInterval
		}
		_ = command.Pause(ctx, wait)
	}
	return Upstream{}, false, nil
}

func (i *Instance) laterPrimary(ctx context.Context, self standbyState) (Upstream, bool) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	u, err := i.askAs(ctx, self)
	return u, err == nil && u.Timeline > self.end.Timeline && (u.LetsStream() || u.Divergence != nil)
}

// address is one for net.Dial.
type address struct{ network, address string }

// lookUp finds the servers' addresses, once: for a name that may take longer than dialTimeout.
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
