package check

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"pgsqlms/internal/commands/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/gate"
	"pgsqlms/internal/sys/maybe"
)

// leaseAgent is where Pacemaker looks for the fence agent of the lease.
const leaseAgent = "/usr/sbin/" + crm.LeaseAgent

// Lease is what a failover without the wait for the watchdog depends on.
type Lease struct {
	Lacks []string                   // the programs that this node needs for it, and does not have
	Held  maybe.Result[survey.Lease] // asked only if the primary is to hold a lease
	IsNew bool                       // the primary was promoted so recently that it need not hold one yet
}

// firstLeaseWait is how long a new primary may be without a lease.
const firstLeaseWait = 30 * time.Second

func askLease(ctx context.Context, s *survey.Survey) (l Lease) {
	if !s.CIB.WatchdogFencing() {
		return l
	}
	l.Lacks = slices.DeleteFunc([]string{leaseAgent, gate.Program}, func(path string) bool {
		_, err := os.Stat(path)
		return !errors.Is(err, fs.ErrNotExist)
	})
	if primary := s.PromotedNode(); s.ExpectsLease(primary) {
		_, at := s.LastPromotion()
		l.Held, l.IsNew = maybe.Of(s.AskLease(ctx, primary)), s.Taken.Sub(at) < firstLeaseWait
	}
	return l
}
