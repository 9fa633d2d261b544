package check

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/resource/lease"
	"pgsqlms/internal/sys/gate"
	"pgsqlms/internal/sys/maybe"
)

// Lease is what a failover without the wait for the watchdog depends on.
type Lease struct {
	Lacks []string                   // the programs that this node needs for it, and does not have
	Held  maybe.Result[survey.Lease] // asked only if the primary is to hold a lease
	IsNew bool                       // the primary was promoted so recently that it need not hold one yet
}

func askLease(ctx context.Context, s *survey.Survey) (l Lease) {
	if !s.CIB.WatchdogFencing() {
		return l
	}
	l.Lacks = slices.DeleteFunc([]string{crm.LeaseAgentPath, gate.Program}, func(path string) bool {
		_, err := os.Stat(path)
		return !errors.Is(err, fs.ErrNotExist)
	})
	if primary := s.PromotedNode(); s.ExpectsLease(primary) {
		_, at := s.LastPromotion()
		l.Held, l.IsNew = maybe.Of(s.AskLease(ctx, primary)), s.Taken.Sub(at) < lease.FirstWait
	}
	return l
}
