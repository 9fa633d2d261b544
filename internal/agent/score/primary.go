package score

import (
	"context"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/failpoint"
)

// connectGrace is how long after a promotion a voter keeps its score without being connected. A standby waits
// wal_retrieve_retry_interval (5 s by default) before it tries the new primary, and if that is lost meanwhile there
// must be a candidate.
const connectGrace = 10 * time.Second

// Update computes the scores from the primary's status, and writes those that differ. leftovers reports that an earlier
// election may have left attributes to clean up.
func (sc *Scorer) Update(
	ctx context.Context, self string, status query.Status, h wal.History,
) (leftovers bool, err error) {
	m := sc.Last()
	newPrimary := m.Verified.IsZero() && !sc.Server.PromotedAt().IsZero()
	err = parallel.Both(
		func() { sc.refreshNodes(ctx) },
		func() (err error) { leftovers, err = sc.refresh(ctx, &m, status); return err })
	if err != nil {
		return false, err // a partial read is not remembered
	}
	failpoint.Hit("monitor-scores")
	input := sc.input(self, status, m, h)
	if !maps.Equal(input.Priority, m.Priorities) { // only an order by the amount of WAL can wait
		m.Priorities, m.ReorderedAt = input.Priority, time.Time{}
	}
	wanted := sc.keepOrder(&m, election.Scores(input))
	sc.unmarkStandbys(ctx, self, newPrimary, m.Scores, wanted)
	err = sc.write(ctx, m.Scores, wanted)
	m.Scores = wanted
	if err != nil {
		m.Verified = time.Time{}
	}
	sc.State.Update(func(r *State) { *r = m })
	return leftovers, err
}

// KeepOwn makes sure that a primary which cannot be queried has its score, without which it would be demoted. The
// standbys' scores stay as they are: whichever is promoted next has to win an election anyway.
func (sc *Scorer) KeepOwn(ctx context.Context) {
	m := sc.Last()
	if !sc.Req.RolePromoted() || system.Within(sc.Host, m.Verified, timing.VerifyInterval) {
		return
	}
	self, err := sc.Req.NodeName(ctx)
	if err == nil {
		m.Nodes, err = sc.CRM.Members(ctx)
	}
	if err == nil {
		m.Scores, err = sc.Read(ctx, m.Nodes)
	}
	if err == nil {
		err = sc.applyAll(ctx, map[string]Event{self: PrimaryUnverified}, m.Scores)
	}
	if err != nil {
		sc.Log.Warnf("the promotion scores could not be brought up to date: %v", err)
		return
	}
	m.Verified, m.Scores[self] = sc.Host.Now(), election.ScorePrimary
	sc.State.Update(func(r *State) { *r = m })
}

// refreshNodes reads the topology if it may have changed. It leaves time for the scores, which then go by the last one.
func (sc *Scorer) refreshNodes(ctx context.Context) {
	ctx, cancel := timing.Part(ctx, 0.5)
	defer cancel()
	if _, err := sc.Nodes.Recent(ctx); err != nil {
		sc.Log.Debugf("the promotion scores go by what was read last: %v", err)
	}
}

// refresh reads the cluster's nodes and their scores into m, if the remembered ones may be out of date.
func (sc *Scorer) refresh(ctx context.Context, m *State, status query.Status) (leftovers bool, err error) {
	ready := readyNames(status)
	// the standbys are about to reconnect
	same := slices.Equal(ready, m.Ready) || sc.Server.RestartedWithin(timing.NewPrimaryWarmup)
	m.Ready = ready
	due := sc.verifyDue(m.Verified)
	if !sc.Req.Probe() && !due && same {
		return false, nil
	}
	known := m.Nodes
	if m.Nodes, err = sc.CRM.Members(ctx); err != nil {
		return false, err
	}
	if m.Scores, err = sc.Read(ctx, m.Nodes); err != nil {
		return false, err
	}
	if !m.Verified.IsZero() && due {
		sc.RewriteLost(ctx, m.Scores)
	}
	m.Verified = sc.Host.Now()
	// A probe may come after PAF, and a node that has joined may bring PAF's attributes.
	return sc.Req.Probe() || known != nil && anyJoined(known, m.Nodes), nil
}

// verifyDue reports whether scores that were read at the given time are to be read again. That happens once early after
// a promotion, because the CIB may have lost the score of a node that was fenced before it.
func (sc *Scorer) verifyDue(verified time.Time) bool {
	settled := sc.Server.PromotedAt().Add(2 * connectGrace)
	return !system.Within(sc.Host, verified, timing.VerifyInterval) ||
		verified.Before(settled) && sc.Host.Now().After(settled)
}

// anyJoined reports whether now has a node that before lacks.
func anyJoined(before, now []string) bool {
	return slices.ContainsFunc(now, func(n string) bool { return !slices.Contains(before, n) })
}

// readyNames returns the names of the standbys that stream or catch up.
func readyNames(status query.Status) []string {
	var names []string
	for _, s := range status.Standbys {
		if s.Receives() && !slices.Contains(names, s.ApplicationName) {
			names = append(names, s.ApplicationName)
		}
	}
	return names
}

// input returns what election.Scores needs to know. After a promotion or a restart, standbys keep their scores while
// they reconnect.
func (sc *Scorer) input(self string, status query.Status, m State, h wal.History) election.ScoreInput {
	s := election.ScoreInput{
		Primary: self, Current: status.Current.LSN, MaxLag: sc.Conf.MaxLag, Nodes: m.Nodes, Previous: m.Scores,
		NeverPrimary: sc.Nodes.Last().NeverPrimary(), Priority: sc.Nodes.Last().Priorities(),
		Cascading: sc.Nodes.Last().Cascading(self),
	}
	if system.Within(sc.Host, sc.Server.PromotedAt(), connectGrace) {
		s.Kept = sc.Server.PromotedBy()
	}
	if sc.Server.RestartedWithin(connectGrace) {
		s.Kept = m.Nodes
	}
	for _, b := range status.Standbys {
		s.Standbys = append(s.Standbys, Standby(b, h.Parent().End))
	}
	return s
}

// Standby converts one row of pg_stat_replication. begin is the LSN at which the primary's timeline begins.
//
// A connection in state startup or backup is not ready. Nor is one that was sent nothing of the primary's own timeline:
// a standby that diverged on the previous timeline requests that one again and again, and looks healthy between two
// attempts. Its write LSN proves nothing, since that may be its own WAL.
func Standby(b query.Standby, begin wal.LSN) election.Standby {
	s := election.Standby{Node: b.ApplicationName, Sync: b.SyncState == "sync" || b.SyncState == "quorum"}
	if b.Write == nil || b.Sent == nil {
		return s
	}
	s.Written = *b.Write
	s.Ready = b.Receives() && *b.Sent > begin
	return s
}

// keepOrder returns the scores to write. It changes the order of the standbys at most once in timing.Settled: under
// load they overtake each other all the time, and each change makes Pacemaker compute a transition. A change in which
// nodes are promotable is never delayed.
func (sc *Scorer) keepOrder(m *State, wanted map[string]int) map[string]int {
	if !differInOrderOnly(m.Scores, wanted) {
		return wanted
	}
	if system.Within(sc.Host, m.ReorderedAt, timing.Settled.Span) {
		return maps.Clone(m.Scores)
	}
	m.ReorderedAt = sc.Host.Now()
	return wanted
}

// differInOrderOnly reports whether two sets of scores differ, and only in the order of the promotable nodes.
func differInOrderOnly(have, want map[string]int) bool {
	if maps.Equal(have, want) || len(have) != len(want) {
		return false
	}
	for node, score := range want {
		if old, ok := have[node]; !ok || old != score && (old < 0 || score < 0) {
			return false
		}
	}
	return true
}
