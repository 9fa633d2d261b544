package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// The durable record says which timeline is the cluster's own, who began it, and which
// standbys' acknowledgements count. It stands in the CIB, so that it outlives every
// node. A promotion is noted in it before it begins, and the monitor of the primary that
// Pacemaker has promoted keeps it up to date.

// record reads it; nil when there is none. One that cannot be read is an error while the
// guard is on, since it may be all that speaks against a promotion.
func (a *agent) record(ctx context.Context) (*election.Record, error) {
	text, ok, err := a.crm.Property(ctx, a.req.Instance)
	if err != nil || !ok {
		return nil, err
	}
	r, err := election.ParseRecord(text)
	if err != nil && a.conf.SyncGuard {
		return nil, fmt.Errorf("the cluster's record of its timelines cannot be read (correct it, or delete it with crm_attribute --type crm_config --name %s --delete): %w",
			crm.PropertyName(a.req.Instance), err)
	}
	if err != nil {
		return nil, nil //nolint:nilerr // without the guard it counts for nothing
	}
	known, put := a.putBack(ctx, &r)
	if before := a.remembered().Record; !put && before != text {
		a.journal.record(before, text)
		a.remember(func(m *memory) { m.Record, m.Recorded = text, time.Now() })
	}
	return known, nil
}

// putBack is the record in force, given the one that the CIB has, and whether that is an
// older one than this node has seen, which is restored. A node that was cut off changes its CIB
// when it elects itself coordinator, perhaps more often than those do that go on without
// it; when it joins them again the CIB that was changed more often becomes everybody's
// (seen on Pacemaker 2.1.5; the version is admin_epoch.epoch.num_updates). With the record
// of before the last promotion, what was committed since would count for a fork.
func (a *agent) putBack(ctx context.Context, present *election.Record) (*election.Record, bool) {
	known, err := election.ParseRecord(a.remembered().Record)
	if err != nil || !known.Supersedes(present) && !a.wroteRules(known, present) {
		return present, false
	}
	a.log.Warnf("the CIB has an older record of the cluster's timelines (%s) than this node has seen, as after the return of a node that was cut off: it is restored to %s; look whether other settings were put back, too", present, known)
	if err := a.crm.SetProperty(ctx, a.req.Instance, known.String()); err != nil {
		a.log.Warnf("the record of the cluster's timelines cannot be restored: %v", err)
	}
	return &known, true
}

// wroteRules says whether the record in the CIB has other rules than this primary has written
// in the reign that it names. Nobody else writes them, so they are of an older CIB.
func (a *agent) wroteRules(known election.Record, present *election.Record) bool {
	self := a.req.Node()
	promoted := a.req.RolePromoted() || slices.Contains(a.req.Notify.Promoted, self)
	return promoted && known.Node == self && known.SameReign(present) && known.WithoutPast().String() != present.WithoutPast().String()
}

// newer says whether a record supersedes another, both in writing.
func newer(one, other string) bool {
	r, err := election.ParseRecord(one)
	if err != nil {
		return false
	}
	o, err := election.ParseRecord(other)
	return err == nil && r.Supersedes(&o)
}

// beforeStart looks whether the node that is about to start an instance has brought an
// older record along, when it joined. Without a primary everybody looks.
func (a *agent) beforeStart(ctx context.Context) error {
	n := a.req.Notify
	if len(n.Promoted) > 0 && !slices.Contains(n.Promoted, a.req.Node()) {
		return nil
	}
	return a.lookAtRecord(ctx)
}

// lookAtRecord has this node know the record as it is, to notice an older one later.
func (a *agent) lookAtRecord(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, attributeWait)
	defer cancel()
	_, err := a.record(ctx)
	return err
}

// noteRecord is for the monitor of a standby that streams: after a promotion it looks at
// the record once, or again a minute later if the new primary has not written it by then.
func (a *agent) noteRecord(ctx context.Context, t wal.Timeline) {
	m := a.remembered()
	if known, err := election.ParseRecord(m.Record); err == nil && known.History.Timeline == t || t == 0 || within(m.Recorded, verifyEvery) {
		return
	}
	a.remember(func(m *memory) { m.Recorded = time.Now() })
	if err := a.lookAtRecord(ctx); err != nil {
		a.log.Infof("the cluster's record cannot be looked at: %v", err)
	}
}

// keepRecord brings the durable record up to date, when it is this primary's to write.
func (a *agent) keepRecord(ctx context.Context, self string, status pg.Status, h wal.History) error {
	if !a.req.RolePromoted() {
		return nil
	}
	present, err := a.recordNow(ctx)
	if err != nil {
		return err
	}
	if a.keepsList() && !a.staysAsynchronous(ctx, status, present) {
		return a.keepList(ctx, self, status, h, present, nil)
	}
	rule, err := election.RuleFor(status.SynchronousStandbyNames, self, a.remembered().Nodes, synchronous(status.Standbys))
	if err != nil {
		return fmt.Errorf("synchronous_standby_names: %w", err)
	}
	m := a.remembered()
	wanted, changed := present.Promoted(self, h, rule), true
	if present.Describes(self, h) && len(present.Next) == 0 {
		wanted, changed = present.Update(rule, m.RuleHeldAt, flushed(status.Standbys, h.Parent().End))
	}
	if !changed {
		if m.RuleHeldAt == 0 {
			a.remember(func(m *memory) { m.RuleHeldAt = status.Current.LSN })
		}
		return nil
	}
	return a.writeRecord(ctx, wanted)
}

// writeRecord makes it the cluster's.
func (a *agent) writeRecord(ctx context.Context, wanted election.Record) error {
	failpoint.Hit("monitor-record")
	m := a.remembered()
	a.tellCause(&wanted, m.Promoted)
	a.journal.record(m.Record, wanted.String())
	a.log.Infof("the cluster's record of its timelines is now: %s", wanted)
	// Remembered first: of a write that was given up nobody knows whether it was done, and
	// what is remembered is what putBack takes for the later one.
	a.rememberNow(func(m *memory) { m.Record, m.Recorded, m.RuleHeldAt = wanted.String(), time.Time{}, 0 })
	if err := a.crm.SetProperty(ctx, a.req.Instance, wanted.String()); err != nil {
		return err
	}
	a.remember(func(m *memory) { m.Recorded = time.Now() })
	return nil
}

// recordNow is the record as it stands, or as it stood when it was last looked at. What
// cannot be read is replaced: this primary is the one to say what is so.
func (a *agent) recordNow(ctx context.Context) (*election.Record, error) {
	if !within(a.remembered().Recorded, verifyEvery) {
		text, _, err := a.crm.Property(ctx, a.req.Instance)
		if err != nil {
			return nil, err
		}
		a.remember(func(m *memory) { m.Recorded = time.Now() })
		if r, err := election.ParseRecord(text); err == nil {
			if known, put := a.putBack(ctx, &r); put {
				return known, nil
			}
		}
		a.remember(func(m *memory) { m.Record = text })
	}
	r, err := election.ParseRecord(a.remembered().Record)
	if err != nil {
		return nil, nil //nolint:nilerr // see above
	}
	return &r, nil
}

// synchronous are the names of those that a commit may wait for.
func synchronous(standbys []pg.Standby) []string {
	var all []string
	for _, s := range standbys {
		if s.SyncState != "async" && !slices.Contains(all, s.ApplicationName) {
			all = append(all, s.ApplicationName)
		}
	}
	return all
}

// flushed is how much of this primary's log each standby has on disk. What one says that
// was sent nothing of the primary's timeline may be of a log of its own.
func flushed(standbys []pg.Standby, begin wal.LSN) map[string]wal.LSN {
	at := map[string]wal.LSN{}
	for _, s := range standbys {
		if s.Flush != nil && s.Sent != nil && *s.Sent > begin {
			at[s.ApplicationName] = max(at[s.ApplicationName], *s.Flush)
		}
	}
	return at
}

// rightful says whether a primary that a monitor has found may be taken for the
// cluster's. The recurring monitor of a promoted instance has Pacemaker's word. Others
// find a primary after Pacemaker was restarted beside it, but also one that somebody
// started or promoted: there the record tells, or that nobody else has a claim, by a score
// or as the record's own node, which may be the primary still and be asked next. What
// cannot be told counts against it, since its scores would demote the true one.
func (a *agent) rightful(ctx context.Context, self string, h wal.History) bool {
	if a.req.RolePromoted() {
		return true
	}
	record, unread := a.record(ctx)
	if unread == nil && (record == nil || record.Reigns(self, h)) {
		return true
	}
	members, err := a.crm.Members(ctx)
	others := without(members, self)
	var scores map[string]int
	if err == nil {
		scores, err = a.readScores(ctx, others)
	}
	if err == nil && !anyPositive(scores) && (record == nil || len(record.Next) == 0 && !slices.Contains(others, record.Node)) {
		return true
	}
	if err := cmp.Or(unread, err); err != nil {
		a.log.Warnf("the instance in %s is a primary on timeline %d, and whether the cluster has promoted it cannot be told: it gets no promotion score from this monitor: %v",
			a.conf.DataDir, h.Timeline, err)
		return false
	}
	a.log.Warnf("the instance in %s is a primary on timeline %d, but the cluster did not promote it (its last promotion was of %s, to timeline %d): it gets no promotion score",
		a.conf.DataDir, h.Timeline, record.Node, record.History.Timeline)
	return false
}

// history is the descent of a timeline, or what is known of it without its file.
func (a *agent) history(t wal.Timeline) (wal.History, error) {
	h, err := a.db.History(t)
	if errors.Is(err, fs.ErrNotExist) {
		a.log.Warnf("timeline %d has no history file in pg_wal", t)
		return wal.History{Timeline: t}, nil
	}
	return h, err
}

// begin makes known that this node is about to begin a timeline, and skips the numbers
// that others have begun, as far as anybody knows. PostgreSQL tells timelines by their
// numbers and by where they fork, and could follow the wrong one of two.
//
// A setting of synchronous_standby_names that cannot be understood is no promotion's, as
// long as the guard is on: noted as one that waits for nobody, it would let a later
// election lose what was acknowledged, and a rule of before may be another setting's. An
// empty setting is always understood, so this never stands in the way of asynchronous
// replication.
func (a *agent) begin(ctx context.Context, me election.Vote, votes []election.Vote, record *election.Record, status pg.Status) error {
	if err := a.lookAgain(ctx, me, votes, record); err != nil { // before anything is written down
		return err
	}
	rule, err := a.ruleOf(status.SynchronousStandbyNames, me.Node, a.req.Notify.Available, nil)
	if err != nil && a.conf.SyncGuard {
		return a.cancel(ctx, me, reasonSyncNames.Because(err, me.Node))
	}
	for t := me.Position.Timeline + 1; t <= election.Taken(me, votes, record); t++ {
		if err := a.db.SkipTimeline(ctx, t); err != nil {
			return reasonPromote.Because(err, a.conf.DataDir)
		}
		failpoint.Hit("promote-skipped")
	}
	a.background.Go(func() { a.preferSelf(ctx, me.Node, record) })
	next, known := record.Promoting(me, rule)
	next = next.Telling(a.promotion(me.Node, record))
	if known {
		failpoint.Hit("promote-record")
		if err := a.writeBegun(ctx, next); err != nil {
			return reasonRecord.Because(err)
		}
	}
	a.listForPromotion(ctx, rule)
	if err := a.votesStand(ctx, votes); err != nil {
		return err
	}
	return a.lookAgain(ctx, me, votes, record)
}

// writeBegun writes the record of a promotion that is about to begin. Where the agent keeps the list, the last primary's may have
// been a narrower one: no node that returns is to bring that back.
func (a *agent) writeBegun(ctx context.Context, next election.Record) error {
	if err := a.crm.SetProperty(ctx, a.req.Instance, next.String()); err != nil {
		return err
	}
	// Else the first monitor may go on from the record before.
	a.rememberNow(func(m *memory) { m.Record, m.Recorded = next.String(), time.Now() })
	if !a.keepsList() {
		return nil
	}
	return a.crm.PreferThisCIB(ctx)
}

// preferSelf gives this node the primary's score, and takes it from the old primary. One that
// runs on gets the score of a standby that holds everything. The record, once
// written, makes Pacemaker compute a transition as soon as the promotion is done, often
// before the first monitor of the new primary has given out scores: with the old
// primary's still the highest, it would demote the new one at once. Only the constraint of a
// move keeps it from that, and somebody may take that back meanwhile. So the promotion does not
// end before the scores stand in the CIB.
func (a *agent) preferSelf(ctx context.Context, self string, record *election.Record) {
	ctx, cancel := context.WithTimeout(ctx, attributeWait)
	defer cancel()
	var asked error
	err := sideBySide(
		func() { asked = a.lowerOldPrimary(ctx, self, record) },
		func() error {
			if err := a.crm.SetScore(ctx, self, a.req.Instance, election.ScorePrimary); err != nil {
				return err
			}
			return a.awaitScore(ctx, self, election.ScorePrimary)
		})
	failpoint.Hit("promote-preferred")
	if err = errors.Join(err, asked); err != nil {
		a.log.Warnf("Pacemaker may give the promoted role back until this primary's first monitor: %v", err)
	}
}

// lowerOldPrimary leaves any score alone but a primary's: to Pacemaker a node whose
// promotion failed was promoted, too, and may have been banned for it. Where the transition was
// begun anew after the demotion, Pacemaker names no old primary, and the record does.
func (a *agent) lowerOldPrimary(ctx context.Context, self string, record *election.Record) error {
	t := a.transition()
	old := t.OldPrimary
	if old == "" && record != nil {
		old = record.Node
	}
	if old == "" || old == self {
		return nil
	}
	scores, err := a.readScores(ctx, []string{old})
	if score, ok := scores[old]; err != nil || !ok || score < election.ScorePrimary {
		return err
	}
	if !slices.Contains(t.Voters, old) {
		// Pacemaker would make room for it, when it may run again, by restarting another standby. The CIB is not
		// waited for: the node may be leaving.
		return a.crm.SetScore(ctx, old, a.req.Instance, election.ScoreNotConnected)
	}
	if err := a.crm.SetScore(ctx, old, a.req.Instance, election.ScoreBest); err != nil {
		return err
	}
	return a.awaitScore(ctx, old, election.ScoreBest)
}
