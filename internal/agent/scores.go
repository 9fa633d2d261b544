package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// refreshScores gives every node the promotion score it should have. Whatever goes
// wrong with it is a warning: the primary is healthy all the same.
func (pm *primaryMonitor) refreshScores(ctx context.Context, status pg.Status) {
	wait := monitorQueryTimeout
	// After a probe no monitor comes as long as maintenance mode lasts. A change of the list takes seven programs in a row, and
	// commits wait for it.
	if pm.req.Probe() || pm.records.keepsList() {
		wait = max(monitorQueryTimeout, min(probeQueryTimeout, time.Until(pm.req.Deadline)/2))
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if err := pm.updateScores(ctx, status); err != nil {
		pm.log.Warnf("the promotion scores could not be brought up to date: %v", err)
	}
}

func (pm *primaryMonitor) updateScores(ctx context.Context, status pg.Status) error {
	self, err := pm.req.nodeName(ctx)
	if err != nil {
		return err
	}
	history, err := pm.server.history(status.Current.Timeline)
	if err != nil {
		return fmt.Errorf("the history of timeline %d: %w", status.Current.Timeline, err)
	}
	if !pm.isRecordedPrimary(ctx, self, history) {
		return nil
	}
	before := pm.scores.last()
	var unkept error
	keep := func() { unkept = pm.list.keepRecord(ctx, self, status, history) }
	err = sideBySide(
		func() {
			if len(before.Nodes) > 0 {
				keep()
			}
		},
		func() error {
			leftovers, err := pm.scores.update(ctx, self, status, history)
			if leftovers {
				pm.ballots.scheduleCleanup()
			}
			return err
		})
	if len(before.Nodes) == 0 { // which a setting of * goes by
		keep()
	}
	if err == nil && unkept == nil && !before.Verified.IsZero() { // the first monitor after a promotion runs beside the start of what depends on it
		pm.ballots.cleanUp(ctx)
	}
	return errors.Join(err, unkept)
}

// update writes the scores that are not as they should be. leftovers reports that an earlier agent may have left attributes.
func (sc *scoreKeeper) update(ctx context.Context, self string, status pg.Status, h wal.History) (leftovers bool, err error) {
	m := sc.last()
	if leftovers, err = sc.learn(ctx, &m, status); err != nil {
		return false, err // and nothing of it is remembered: it may be half of what there is
	}
	failpoint.Hit("monitor-scores")
	wanted := sc.keepOrder(&m, election.Scores(sc.situation(self, status, m, h)))
	err = sc.write(ctx, m.Scores, wanted)
	m.Scores = wanted
	if err != nil {
		m.Verified = time.Time{}
	}
	sc.state.update(func(r *scoreState) { *r = m })
	return leftovers, err
}

// keepOrder keeps the standbys in the order that they have for settled's time: under load they
// pass each other again and again, and each change of a score makes Pacemaker compute a
// transition. Who can be promoted and who cannot is not put off.
func (sc *scoreKeeper) keepOrder(m *scoreState, wanted map[string]int) map[string]int {
	if !onlyOrder(m.Scores, wanted) {
		return wanted
	}
	if system.Within(sc.host, m.Ordered, settled.span) {
		return maps.Clone(m.Scores)
	}
	m.Ordered = sc.host.Now()
	return wanted
}

// onlyOrder says whether two sets of scores differ, and only in who of those that can be
// promoted comes first.
func onlyOrder(have, want map[string]int) bool {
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

// cleanUp deletes what was published for the last promotion, and scores that PAF left
// for ever. What could not be deleted is tried again by a later monitor, of the nodes
// that are there then. A value that stays meanwhile is harmless: the next promotion is on
// a higher timeline. A node that was off meanwhile has its score of PAF's when it joins,
// perhaps the primary's: so all of it is done again where learn sees a node appear.
func (bl *ballotBox) cleanUp(ctx context.Context) {
	m := bl.state.get()
	if !m.Published || system.Within(bl.host, m.CutShort, verifyInterval) {
		return
	}
	private := forEach([][]string{{attrVote, attrBallot}, {attrShutdown}}, func(names []string) (err error) {
		for _, name := range names { // a vote without its ballot would pass for PAF's
			values, asked := bl.crm.PrivateOfAll(ctx, bl.req.attribute(name))
			err = errors.Join(err, asked)
			for node := range values {
				err = errors.Join(err, bl.crm.DeletePrivate(ctx, node, bl.req.attribute(name)))
			}
		}
		return err
	})
	ofPAF := bl.scores.deletePermanent(ctx)
	if err := errors.Join(private, ofPAF); err != nil {
		bl.log.Infof("the votes of the last promotion could not be taken back: %v", err)
		if ctx.Err() != nil { // so many programs with each monitor would keep a busy machine busy
			bl.state.update(func(m *ballotState) { m.CutShort = bl.host.Now() })
		}
		return
	}
	bl.state.update(func(m *ballotState) { m.Published = false })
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

// learn reads the cluster's nodes and their scores, when what is remembered of them
// may no longer be so.
func (sc *scoreKeeper) learn(ctx context.Context, m *scoreState, status pg.Status) (leftovers bool, err error) {
	ready := readyNames(status)
	same := slices.Equal(ready, m.Ready) || sc.server.restartedWithin(newPrimaryRush) // they are about to connect again
	m.Ready = ready
	due := sc.verifyDue(m.Verified)
	if !sc.req.Probe() && !due && same {
		return false, nil
	}
	known := m.Nodes
	if m.Nodes, err = sc.crm.Members(ctx); err != nil {
		return false, err
	}
	if m.Scores, err = sc.read(ctx, m.Nodes); err != nil {
		return false, err
	}
	if !m.Verified.IsZero() && due {
		sc.rewriteLost(ctx, m.Scores)
	}
	m.Verified = sc.host.Now()
	// What an agent before this one has left is for the next monitor; what it has left on a
	// node that was not there yet, for this one.
	return sc.req.Probe() || known != nil && joined(known, m.Nodes), nil
}

// verifyDue says whether scores that were read then are to be read again. That is once sooner after a promotion: the CIB may
// have lost the score of a node that was fenced before it.
func (sc *scoreKeeper) verifyDue(verified time.Time) bool {
	calm := sc.server.promotedAt().Add(2 * connectGrace)
	return !system.Within(sc.host, verified, verifyInterval) || verified.Before(calm) && sc.host.Now().After(calm)
}

func joined(before, now []string) bool {
	return slices.ContainsFunc(now, func(n string) bool { return !slices.Contains(before, n) })
}

// read are the scores of those nodes that have one.
func (sc *scoreKeeper) read(ctx context.Context, nodes []string) (map[string]int, error) {
	return sc.crm.Scores(ctx, sc.req.Instance, nodes)
}

// write writes those that differ, side by side: Pacemaker then sees them as few
// changes.
func (sc *scoreKeeper) write(ctx context.Context, have, want map[string]int) error {
	var differ []string
	for node, score := range want {
		if old, ok := have[node]; !ok || old != score {
			differ = append(differ, node)
		}
	}
	return forEach(differ, func(node string) error {
		sc.log.Infof("promotion score of %s: %d", node, want[node])
		err := sc.crm.SetScore(ctx, node, sc.req.Instance, want[node])
		failpoint.Hit("monitor-score")
		if have == nil {
			failpoint.Hit("notify-score") // of two that are written together
		}
		return err
	})
}

func (sc *scoreKeeper) situation(self string, status pg.Status, m scoreState, h wal.History) election.Situation {
	s := election.Situation{
		Primary: self, Current: status.Current.LSN, MaxLag: sc.conf.MaxLag,
		Nodes: m.Nodes, Previous: m.Scores,
	}
	if system.Within(sc.host, sc.server.promotedAt(), connectGrace) {
		s.Kept = sc.server.promotedBy()
	}
	if sc.server.restartedWithin(connectGrace) {
		s.Kept = m.Nodes
	}
	for _, b := range status.Standbys {
		s.Standbys = append(s.Standbys, standby(b, h.Parent().End))
	}
	return s
}

// standby reads one row of pg_stat_replication. In states startup and backup the
// connection is not, or not yet, one of a standby that could be promoted. Nor is one
// to which nothing of the primary's own timeline was sent: a standby that diverged on
// the timeline before asks for that one again and again, and looks well between two
// attempts. What it says to have written does not count, that may be its own WAL.
func standby(b pg.Standby, begin wal.LSN) election.Standby {
	s := election.Standby{Node: b.ApplicationName, Sync: b.SyncState == "sync" || b.SyncState == "quorum"}
	if b.Write == nil || b.Sent == nil {
		return s
	}
	s.Written = *b.Write
	s.Ready = (b.State == "streaming" || b.State == "catchup") && *b.Sent > begin
	return s
}

// forEach runs do for all names side by side and returns one of the errors.
func forEach[T any](names []T, do func(T) error) error {
	errs := make(chan error, len(names))
	for _, name := range names {
		go func() { errs <- do(name) }()
	}
	var first error
	for range names {
		if err := <-errs; err != nil && first == nil {
			first = err
		}
	}
	return first
}

// scoreState is what a primary's monitors remember of the promotion scores.
type scoreState struct {
	// The scores as last seen or written, and when they were last read from the cluster.
	Scores   map[string]int `json:"scores,omitempty"`
	Nodes    []string       `json:"nodes,omitempty"`
	Verified time.Time      `json:"verified,omitzero"`
	Ordered  time.Time      `json:"ordered,omitzero"` // when the standbys' order among themselves was last changed

	// Who could be promoted at the last monitor: when that changes, a node may have been
	// lost and come back without its score.
	Ready []string `json:"ready,omitempty"`
}

// last returns the nodes and scores that the primary's last monitor has seen.
func (sc *scoreKeeper) last() scoreState { return sc.state.get() }

// deletePermanent deletes the scores that PAF has left as permanent attributes.
func (sc *scoreKeeper) deletePermanent(ctx context.Context) error {
	if !sc.crm.MayHaveLastingScores(ctx, sc.req.Instance) {
		return nil
	}
	return forEach(sc.state.get().Nodes, func(node string) error { return sc.crm.DeleteLastingScore(ctx, node, sc.req.Instance) })
}
