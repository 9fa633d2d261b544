package score

import (
	"context"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// Update writes the scores that are not as they should be. leftovers reports that an earlier agent may have left attributes.
func (k *Keeper) Update(ctx context.Context, self string, status pg.Status, h wal.History) (leftovers bool, err error) {
	m := k.Last()
	if leftovers, err = k.refresh(ctx, &m, status); err != nil {
		return false, err // and nothing of it is remembered: it may be half of what there is
	}
	failpoint.Hit("monitor-scores")
	wanted := k.keepOrder(&m, election.Scores(k.input(self, status, m, h)))
	err = k.write(ctx, m.Scores, wanted)
	m.Scores = wanted
	if err != nil {
		m.Verified = time.Time{}
	}
	k.state.Update(func(r *State) { *r = m })
	return leftovers, err
}

// KeepOwn leaves the promotion scores as they are, of which the instance cannot say whether they
// still hold: whoever is promoted next has to win an election. A primary without a
// score of its own would be demoted.
func (k *Keeper) KeepOwn(ctx context.Context) {
	m := k.Last()
	if !k.req.RolePromoted() || system.Within(k.host, m.Verified, timing.VerifyInterval) {
		return
	}
	self, err := k.req.NodeName(ctx)
	if err == nil {
		m.Nodes, err = k.crm.Members(ctx)
	}
	if err == nil {
		m.Scores, err = k.Read(ctx, m.Nodes)
	}
	if err == nil {
		err = k.write(ctx, m.Scores, map[string]int{self: election.ScorePrimary})
	}
	if err != nil {
		k.log.Warnf("the promotion scores could not be brought up to date: %v", err)
		return
	}
	m.Verified, m.Scores[self] = k.host.Now(), election.ScorePrimary
	k.state.Update(func(r *State) { *r = m })
}

// refresh reads the cluster's nodes and their scores, when what is remembered of them
// may no longer be so.
func (k *Keeper) refresh(ctx context.Context, m *State, status pg.Status) (leftovers bool, err error) {
	ready := readyNames(status)
	same := slices.Equal(ready, m.Ready) || k.server.RestartedWithin(timing.NewPrimaryWarmup) // they are about to connect again
	m.Ready = ready
	due := k.verifyDue(m.Verified)
	if !k.req.Probe() && !due && same {
		return false, nil
	}
	known := m.Nodes
	if m.Nodes, err = k.crm.Members(ctx); err != nil {
		return false, err
	}
	if m.Scores, err = k.Read(ctx, m.Nodes); err != nil {
		return false, err
	}
	if !m.Verified.IsZero() && due {
		k.RewriteLost(ctx, m.Scores)
	}
	m.Verified = k.host.Now()
	// What an agent before this one has left is for the next monitor; what it has left on a
	// node that was not there yet, for this one.
	return k.req.Probe() || known != nil && anyJoined(known, m.Nodes), nil
}

// verifyDue says whether scores that were read then are to be read again. That is once sooner after a promotion: the CIB may
// have lost the score of a node that was fenced before it.
func (k *Keeper) verifyDue(verified time.Time) bool {
	calm := k.server.PromotedAt().Add(2 * timing.ConnectGrace)
	return !system.Within(k.host, verified, timing.VerifyInterval) || verified.Before(calm) && k.host.Now().After(calm)
}

func anyJoined(before, now []string) bool {
	return slices.ContainsFunc(now, func(n string) bool { return !slices.Contains(before, n) })
}

// readyNames are the names of the standbys that stream or catch up.
func readyNames(status pg.Status) []string {
	var names []string
	for _, s := range status.Standbys {
		if (s.State == "streaming" || s.State == "catchup") && !slices.Contains(names, s.ApplicationName) {
			names = append(names, s.ApplicationName)
		}
	}
	return names
}

func (k *Keeper) input(self string, status pg.Status, m State, h wal.History) election.ScoreInput {
	s := election.ScoreInput{
		Primary: self, Current: status.Current.LSN, MaxLag: k.conf.MaxLag,
		Nodes: m.Nodes, Previous: m.Scores,
	}
	if system.Within(k.host, k.server.PromotedAt(), timing.ConnectGrace) {
		s.Kept = k.server.PromotedBy()
	}
	if k.server.RestartedWithin(timing.ConnectGrace) {
		s.Kept = m.Nodes
	}
	for _, b := range status.Standbys {
		s.Standbys = append(s.Standbys, Standby(b, h.Parent().End))
	}
	return s
}

// Standby reads one row of pg_stat_replication. In states startup and backup the
// connection is not, or not yet, one of a standby that could be promoted. Nor is one
// to which nothing of the primary's own timeline was sent: a standby that diverged on
// the timeline before asks for that one again and again, and looks well between two
// attempts. What it says to have written does not count, that may be its own WAL.
func Standby(b pg.Standby, begin wal.LSN) election.Standby {
	s := election.Standby{Node: b.ApplicationName, Sync: b.SyncState == "sync" || b.SyncState == "quorum"}
	if b.Write == nil || b.Sent == nil {
		return s
	}
	s.Written = *b.Write
	s.Ready = (b.State == "streaming" || b.State == "catchup") && *b.Sent > begin
	return s
}

// keepOrder keeps the standbys in the order that they have for settled's time: under load they
// pass each other again and again, and each change of a score makes Pacemaker compute a
// transition. Who can be promoted and who cannot is not put off.
func (k *Keeper) keepOrder(m *State, wanted map[string]int) map[string]int {
	if !differInOrderOnly(m.Scores, wanted) {
		return wanted
	}
	if system.Within(k.host, m.ReorderedAt, timing.Settled.Span) {
		return maps.Clone(m.Scores)
	}
	m.ReorderedAt = k.host.Now()
	return wanted
}

// differInOrderOnly says whether two sets of scores differ, and only in who of those that can be
// promoted comes first.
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
