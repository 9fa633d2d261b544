package virtualip

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"

	"pgsqlms/internal/sys/runner"
)

// The reminders outlast a gate that stays shut, and an outage after which a watchdog does not reset the node.
const (
	remindFor   = 90 * time.Second
	remindPause = 2 * time.Second
)

// Abandoned are the connections that this node has reset, by its address in them.
type Abandoned map[netip.Addr][]Connection

// GiveUp resets the connections that other machines have to a port or to one of some addresses of this node. Then it
// removes those addresses, which the resets need.
func GiveUp(ctx context.Context, port int, addresses []netip.Addr) (all Abandoned, failures error) {
	all = Abandoned{}
	for _, family := range []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()} {
		established, _ := sockets(family, netlink.TCP_ESTABLISHED) // a kernel may lack IPv6
		for _, s := range established {
			if int(s.Port) == port || slices.Contains(addresses, s.own) {
				destroy(s.named)
				all[s.own] = append(all[s.own], s.Connection)
			}
		}
	}
	for _, ip := range addresses {
		failures = errors.Join(failures, remove(ctx, ip))
	}
	return all, failures
}

// Remind tickles the connections for a while. A reset is sent only once, so a client that was cut off at that moment
// would wait for its answer for hours, even if the network heals.
func (all Abandoned) Remind(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, remindFor)
	defer cancel()
	for round := 0; len(all) > 0 && runner.Pause(ctx, remindPause) == nil; round++ {
		for ip, list := range all {
			_ = tickleRound(ip, sorted(list), round) // it fails while this node lacks the address
		}
	}
}
