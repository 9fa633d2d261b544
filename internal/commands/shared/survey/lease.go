package survey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/lease"
)

// Lease is the primary's lease, as its standbys show it.
type Lease struct {
	Terms   lease.Terms
	Missing []string // the standbys on which the primary does not renew it
}

// LeaseUnsuitable returns why the resource can have no lease, with or without its fence device. primary may be empty.
func (s *Survey) LeaseUnsuitable(primary string) error {
	if report := s.ReportOf(primary); report != nil && report.HasUsersList() {
		return errors.New("synchronous_standby_names is not managed by the agent")
	}
	tests, err := s.Readiness.Published.Get()
	if err != nil {
		return cmp.Or(lease.Unsuitable(s.CIB, s.Resource), s.Readiness.Published.Failure())
	}
	isUnknown := func(node string) bool { return node == primary || tests[node].KeepsHosts == nil }
	standbys := slices.DeleteFunc(s.NodeNames(), isUnknown)
	return cmp.Or(lease.Unsuitable(s.CIB, s.Resource), lease.Unconfined(tests, standbys))
}

// ExpectsLease reports whether the configuration asks the primary to hold a lease.
func (s *Survey) ExpectsLease(primary string) bool {
	return primary != "" && s.CIB.TriesLeaseFirst(primary) && s.LeaseUnsuitable(primary) == nil
}

// AskLease asks the standbys for the lease of the primary. One that has not answered the survey counts as missing.
func (s *Survey) AskLease(ctx context.Context, primary string) (found Lease, _ error) {
	answers := AskEachInstance(ctx, s, func(ctx context.Context, conn *query.Conn) ([]query.LeaseSession, error) {
		return conn.LeaseSessions(ctx, lease.SessionPrefix(primary))
	})
	for _, node := range slices.DeleteFunc(s.NodeNames(), func(node string) bool { return node == primary }) {
		sessions, err := answers[node].Get()
		if answers[node].Failure() != nil {
			return Lease{}, fmt.Errorf("%s: %w", node, err)
		}
		if len(sessions) > 0 {
			terms, err := lease.TermsIn(sessions[0].Name, primary)
			if err != nil {
				return Lease{}, err
			}
			if sessions[0].Silent < terms.Open {
				found.Terms = terms
				continue
			}
		}
		found.Missing = append(found.Missing, node)
	}
	return found, nil
}
