package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/shell"
	"pgsqlms/internal/wal"
)

// The record says which timeline is the cluster's own, who began it, and which standbys'
// acknowledgements count. The CIB carries it, and each node stores it on its own disk. A promotion
// is noted in it before it begins, and the monitor of the primary that Pacemaker has promoted keeps
// it up to date.

// read reads it; nil when there is none. One that cannot be read is an error while the
// guard is on, since it may be all that speaks against a promotion.
func (rec *recordKeeper) read(ctx context.Context) (*election.Record, error) {
	text, _, err := rec.crm.Property(ctx, rec.req.Instance)
	if err != nil {
		return nil, err
	}
	r, err := rec.inForce(ctx, text)
	if err != nil && rec.conf.SyncGuard {
		return nil, fmt.Errorf("the cluster's record of its timelines cannot be read (correct it, or delete it with crm_attribute --type crm_config --name %s --delete): %w",
			shell.Word(crm.PropertyName(rec.req.Instance)), err)
	}
	return r, nil // without the guard one that cannot be read counts for nothing
}

// inForce is the record to go by, given the CIB's text. A newer one than this node has seen is
// stored, and an older one replaced. A record that was deleted stays so.
func (rec *recordKeeper) inForce(ctx context.Context, text string) (*election.Record, error) {
	if text == "" {
		rec.state.update(func(m *recordState) { m.Record, m.Recorded = "", rec.host.Now() })
		rec.storeSeen(ctx, election.Stored.Deleted)
		return nil, nil
	}
	present, err := election.ParseRecord(text)
	if err != nil {
		return nil, err
	}
	seen := rec.stored()
	if last, err := election.ParseRecord(rec.state.get().Record); err == nil && !last.Version().Before(seen.Record.Version()) {
		seen.Record = &last // an older agent has seen it, or the disk has failed
	}
	r, outdated := seen.InForce(present)
	if own := seen.Record; rec.wroteRules(own, &present) {
		r, outdated = *own, true
	}
	if outdated {
		rec.restore(ctx, present, r)
	} else if before := rec.state.get().Record; before != text {
		rec.journal.record(before, text)
		rec.state.update(func(m *recordState) { m.Record, m.Recorded = text, rec.host.Now() })
	}
	if r.Node != rec.req.Node() || !rec.stored().Record.SameReign(&r) || r.Revision == 0 { // a primary stores its own revisions when it acts on them
		rec.storeSeen(ctx, seeing(r))
	}
	return &r, nil
}

// storeSeen does not fail the reading of the record: whatever relies on the disk stores again.
func (rec *recordKeeper) storeSeen(ctx context.Context, change func(election.Stored) election.Stored) {
	if _, err := rec.store(ctx, change); err != nil {
		rec.log.Infof("%v", err)
	}
}

// restore replaces an older record in the CIB. A node that was cut off changes its CIB when it
// elects itself coordinator, perhaps more often than those do that go on without it; when it
// joins them again the CIB that was changed more often becomes everybody's (seen on Pacemaker
// 2.1.5; the version is admin_epoch.epoch.num_updates).
//
// A standby that streams leaves rules without a revision alone: they may be the latest ones of
// a primary with an older agent.
func (rec *recordKeeper) restore(ctx context.Context, present, r election.Record) {
	if present.Serial == r.Serial && present.Revision == 0 && rec.req.Recurring() && !rec.req.RolePromoted() && !rec.notStreaming() {
		return
	}
	rec.log.Warnf("the CIB has an older record of the cluster's timelines (%s) than this node has seen, as after the return of a node that was cut off: it is restored to %s; look whether other settings were put back, too", present, r)
	rec.state.update(func(m *recordState) { m.Record = r.String() })
	if err := rec.crm.SetProperty(ctx, rec.req.Instance, r.String()); err != nil {
		rec.log.Warnf("the record of the cluster's timelines cannot be restored: %v", err)
	}
}

// wroteRules says whether the record in the CIB has other rules than this primary has written
// in the reign that it names. Nobody else writes them, so they are of an older CIB.
func (rec *recordKeeper) wroteRules(known, present *election.Record) bool {
	return known.SameReign(present) && rec.req.isPromoted() && known.Node == rec.req.Node() && present.Revision <= known.Revision &&
		known.WithoutPast().String() != present.WithoutPast().String()
}

// isPromoted says that Pacemaker holds this node for promoted.
func (rq *request) isPromoted() bool {
	return rq.RolePromoted() || slices.Contains(rq.Notify.Promoted, rq.Node())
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
func (rec *recordKeeper) beforeStart(ctx context.Context) error {
	n := rec.req.Notify
	if len(n.Promoted) > 0 && !slices.Contains(n.Promoted, rec.req.Node()) {
		return nil
	}
	return rec.refresh(ctx)
}

// refresh has this node know the record as it is, to notice an older one later.
func (rec *recordKeeper) refresh(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	_, err := rec.read(ctx)
	return err
}

// keepRecord brings the durable record up to date, when it is this primary's to write.
func (sy *listKeeper) keepRecord(ctx context.Context, self string, status pg.Status, h wal.History) error {
	if !sy.req.RolePromoted() {
		return nil
	}
	present, err := sy.records.readIfChanged(ctx)
	if err != nil {
		return err
	}
	if present.Replaces(self, h) {
		return errSuperseded
	}
	if sy.records.keepsList() && !sy.staysAsynchronous(ctx, status, present) {
		return sy.keepList(ctx, self, status, h, present, nil)
	}
	rule, err := election.RuleFor(status.SynchronousStandbyNames, self, sy.scores.last().Nodes, synchronous(status.Standbys))
	if err != nil {
		return fmt.Errorf("synchronous_standby_names: %w", err)
	}
	m := sy.records.lastSeen()
	wanted, changed := present.Promoted(self, h, rule), true
	if present.Describes(self, h) && len(present.Next) == 0 {
		wanted, changed = present.Update(rule, m.RuleHeldAt, flushed(status.Standbys, h.Parent().End))
	}
	if !changed {
		if m.RuleHeldAt == 0 {
			sy.records.setRuleHeldAt(status.Current.LSN)
		}
	} else if err := sy.records.write(ctx, present, &wanted, false); err != nil {
		return err
	}
	return sy.records.publishAsPrimary(ctx, wanted)
}

// write makes wanted the cluster's, in the place of present, and gives it its version. This node has it on its disk first,
// unless it only proposes a looser rule: one that never comes into force is not to outlast the node.
func (rec *recordKeeper) write(ctx context.Context, present, wanted *election.Record, proposes bool) error {
	failpoint.Hit("monitor-record")
	m := rec.state.get()
	if present == nil {
		if last := rec.lastSerial(ctx); last > 0 { // a node that is away may have seen more
			wanted.Serial = max(last+1, wanted.InTerm(rec.termByClock()).Serial)
		}
	}
	if present.Version().Serial == wanted.Serial || rec.keepsList() {
		wanted.Revision++
	}
	rec.cause.addTo(wanted, rec.server.promotedAt())
	if !proposes || !rec.stored().Record.SameReign(wanted) {
		if _, err := rec.storeOrWarn(ctx, seeing(*wanted)); err != nil {
			return err
		}
	}
	rec.journal.record(m.Record, wanted.String())
	rec.log.Infof("the cluster's record of its timelines is now: %s", wanted)
	// Remembered first: of a write that was given up nobody knows whether it was done, and
	// what is remembered is what restore takes for the later one.
	rec.state.save(func(m *recordState) { m.Record, m.Recorded, m.RuleHeldAt = wanted.String(), time.Time{}, 0 })
	if err := rec.crm.SetProperty(ctx, rec.req.Instance, wanted.String()); err != nil {
		return err
	}
	rec.state.update(func(m *recordState) { m.Recorded = rec.host.Now() })
	return nil
}

// lastSerial is the highest serial that a node has stored of a record that was deleted, or cannot be read.
func (rec *recordKeeper) lastSerial(ctx context.Context) uint64 {
	last := rec.stored().LastSerial
	known, _ := rec.published(ctx) // this node's own is the latest one as a rule
	for _, k := range known {
		last = max(last, k.Version.Serial)
	}
	return last
}

// readIfChanged is the record as it stands, or as it stood when it was last looked at and the CIB has not changed since. What
// cannot be read is replaced: this primary is the one to say what is so.
func (rec *recordKeeper) readIfChanged(ctx context.Context) (*election.Record, error) {
	if rec.cibChanged() {
		rec.state.update(func(m *recordState) { m.Recorded = time.Time{} })
	}
	if system.Within(rec.host, rec.state.get().Recorded, verifyInterval) {
		if r, err := election.ParseRecord(rec.state.get().Record); err == nil {
			return &r, nil
		}
		return nil, nil
	}
	text, _, err := rec.crm.Property(ctx, rec.req.Instance)
	if err != nil {
		return nil, err
	}
	r, err := rec.inForce(ctx, text)
	rec.state.update(func(m *recordState) {
		if m.Recorded = rec.host.Now(); err != nil {
			m.Record = text
		}
	})
	return r, nil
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

// isRecordedPrimary says whether a primary that a monitor has found may be taken for the
// cluster's. The recurring monitor of a promoted instance has Pacemaker's word. Others
// find a primary after Pacemaker was restarted beside it, but also one that somebody
// started or promoted: there the record tells, or that nobody else has a claim, by a score
// or as the record's own node, which may be the primary still and be asked next. What
// cannot be told counts against it, since its scores would demote the true one.
func (pm *primaryMonitor) isRecordedPrimary(ctx context.Context, self string, h wal.History) bool {
	if pm.req.RolePromoted() {
		return true
	}
	record, unread := pm.records.read(ctx)
	if unread == nil && (record == nil || record.Reigns(self, h)) {
		return true
	}
	members, err := pm.crm.Members(ctx)
	others := without(members, self)
	var scores map[string]int
	if err == nil {
		scores, err = pm.scores.read(ctx, others)
	}
	if err == nil && !anyPositive(scores) && (record == nil || len(record.Next) == 0 && !record.Replaces(self, h) && !slices.Contains(others, record.Node)) {
		return true
	}
	if err := cmp.Or(unread, err); err != nil {
		pm.log.Warnf("the instance in %s is a primary on timeline %d, and whether the cluster has promoted it cannot be told: it gets no promotion score from this monitor: %v",
			pm.conf.DataDir, h.Timeline, err)
		return false
	}
	pm.log.Warnf("the instance in %s is a primary on timeline %d, but the cluster did not promote it (its last promotion was of %s, to timeline %d): it gets no promotion score",
		pm.conf.DataDir, h.Timeline, record.Node, record.History.Timeline)
	return false
}

// history is the descent of a timeline, or what is known of it without its file.
func (srv *serverControl) history(t wal.Timeline) (wal.History, error) {
	h, err := srv.db.History(t)
	if errors.Is(err, fs.ErrNotExist) {
		srv.log.Warnf("timeline %d has no history file in pg_wal", t)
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
func (vt *electionVoter) begin(ctx context.Context, me election.Vote, votes []election.Vote, record *election.Record, known map[string]election.Knowledge, status pg.Status) error {
	if err := vt.checkNoNewWAL(ctx, me, votes, record); err != nil { // before anything is written down
		return err
	}
	if err := vt.refuseLivePrimary(ctx, me, votes, record, status); err != nil {
		return err
	}
	rule, err := vt.list.ruleOf(status.SynchronousStandbyNames, me.Node, vt.req.Notify.Available, nil)
	if err != nil && vt.conf.SyncGuard {
		return vt.scores.banSelf(ctx, me, reasonSyncNames.Because(err, me.Node))
	}
	if err := vt.awaitConsent(ctx, record, me.Node, votes, known); err != nil {
		return err
	}
	for t := me.Position.Timeline + 1; t <= max(election.Taken(me, votes, record), election.TakenBefore(vt.term, record)); t++ {
		if err := vt.db.SkipTimeline(ctx, t); err != nil {
			return reasonPromote.Because(err, vt.conf.DataDir)
		}
		failpoint.Hit("promote-skipped")
	}
	vt.background.Go(func() { vt.scores.preferSelf(ctx, me.Node, record) })
	next, recorded := record.Promoting(me, rule)
	next = next.InTerm(max(vt.term, vt.termUnguarded(me, votes, record))).Telling(vt.promotion(me.Node, record))
	if recorded {
		failpoint.Hit("promote-record")
		if err := vt.records.writeBegun(ctx, next); err != nil {
			return reasonRecord.Because(err)
		}
	}
	if err := vt.list.prepareForPromotion(ctx, rule, record); err != nil {
		return reasonRecord.Because(err)
	}
	if err := vt.votesStand(ctx, votes); err != nil {
		return err
	}
	return vt.checkNoNewWAL(ctx, me, votes, record)
}

// awaitConsent refuses a promotion while nodes that have not heard of it could hold another election. known is what the nodes had
// published when the promotion began; a vote tells the same, and may be later.
func (vt *electionVoter) awaitConsent(ctx context.Context, record *election.Record, self string, votes []election.Vote, known map[string]election.Knowledge) error {
	if !vt.conf.SyncGuard || !record.Synchronous() {
		return nil
	}
	if known == nil {
		return reasonVotes.Because(errNoAnswer)
	}
	for _, v := range votes {
		if v.Knowledge != nil {
			known[v.Node] = *v.Knowledge
		}
	}
	if nodes := record.Uninformed(self, known); len(nodes) > 0 {
		return reasonUninformed.Because(vt.scores.suspend(ctx, self), strings.Join(nodes, ", "))
	}
	return nil
}

// writeBegun writes the record of a promotion that is about to begin, to the disk and to the CIB. Where the agent keeps the list, the
// CIB is made to outrank any that a node may bring back. That comes first: Pacemaker saves it with the next change only.
func (rec *recordKeeper) writeBegun(ctx context.Context, next election.Record) error {
	var unstored error
	err := sideBySide(
		func() { _, unstored = rec.storeOrWarn(ctx, seeing(next)) },
		func() error {
			if rec.keepsList() {
				if err := rec.crm.PreferThisCIB(ctx); err != nil {
					return err
				}
			}
			return rec.crm.SetProperty(ctx, rec.req.Instance, next.String())
		})
	if err == nil { // else the first monitor may go on from the record before
		rec.state.save(func(m *recordState) { m.Record, m.Recorded = next.String(), rec.host.Now() })
	}
	return errors.Join(err, unstored)
}

// preferSelf gives this node the primary's score, and takes it from the old primary. One that
// runs on gets the score of a standby that holds everything. The record, once
// written, makes Pacemaker compute a transition as soon as the promotion is done, often
// before the first monitor of the new primary has given out scores: with the old
// primary's still the highest, it would demote the new one at once. Only the constraint of a
// move keeps it from that, and somebody may take that back meanwhile. So the promotion does not
// end before the scores stand in the CIB.
func (sc *scoreKeeper) preferSelf(ctx context.Context, self string, record *election.Record) {
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	var asked error
	err := sideBySide(
		func() { asked = sc.lowerOldPrimary(ctx, self, record) },
		func() error {
			if err := sc.crm.SetScore(ctx, self, sc.req.Instance, election.ScorePrimary); err != nil {
				return err
			}
			return sc.await(ctx, self, election.ScorePrimary)
		})
	failpoint.Hit("promote-preferred")
	if err = errors.Join(err, asked); err != nil {
		sc.log.Warnf("Pacemaker may give the promoted role back until this primary's first monitor: %v", err)
	}
}

// lowerOldPrimary leaves any score alone but a primary's: to Pacemaker a node whose
// promotion failed was promoted, too, and may have been banned for it. Where the transition was
// begun anew after the demotion, Pacemaker names no old primary, and the record does.
func (sc *scoreKeeper) lowerOldPrimary(ctx context.Context, self string, record *election.Record) error {
	t := sc.req.transition()
	old := t.OldPrimary
	if old == "" && record != nil {
		old = record.Node
	}
	if old == "" || old == self {
		return nil
	}
	scores, err := sc.read(ctx, []string{old})
	if score, ok := scores[old]; err != nil || !ok || score < election.ScorePrimary {
		return err
	}
	if !slices.Contains(t.Voters, old) {
		// Pacemaker would make room for it, when it may run again, by restarting another standby. The CIB is not
		// waited for: the node may be leaving.
		return sc.crm.SetScore(ctx, old, sc.req.Instance, election.ScoreNotConnected)
	}
	if err := sc.crm.SetScore(ctx, old, sc.req.Instance, election.ScoreBest); err != nil {
		return err
	}
	return sc.await(ctx, old, election.ScoreBest)
}

// recordState is what monitors remember of the record, so that they need not ask each time.
type recordState struct {
	// The cluster's durable record as last seen or written, and when.
	Record   string    `json:"record,omitempty"`
	Recorded time.Time `json:"recorded,omitzero"`

	// A place in the WAL that was reached after the rule in the record had come into
	// force; zero while none is known.
	RuleHeldAt wal.LSN `json:"since,omitempty"`

	CIBWritten time.Time `json:"cibWritten,omitzero"` // the time of the CIB's file when the record was last read

	// What the attribute was last known to say, and when; of a standby also the timeline that it received then.
	Told   string       `json:"told,omitempty"`
	ToldAt time.Time    `json:"toldAt,omitzero"`
	ToldOn wal.Timeline `json:"toldOn,omitempty"`

	Unstored string `json:"unstored,omitempty"` // why the last write to the disk has failed

	OutsideSeen int `json:"outsideSeen,omitempty"` // monitors in a row that found a primary outside the cluster
}

func (s recordState) keptByPromotion() recordState {
	return recordState{Record: s.Record, Recorded: s.Recorded}
}

// withLaterRecord returns s with the record of the state file, if that is later than this process's own.
func (s recordState) withLaterRecord(onDisk, own recordState) recordState {
	if onDisk.Record != "" && (own.Record == "" || newer(onDisk.Record, own.Record)) {
		s.Record, s.Recorded = onDisk.Record, onDisk.Recorded
	}
	return s
}

// lastSeen returns what this node last knew of the record, without asking the cluster.
func (rec *recordKeeper) lastSeen() recordState { return rec.state.get() }

// setRuleHeldAt records an LSN that was reached while the record's rule was in force; zero for none.
func (rec *recordKeeper) setRuleHeldAt(at wal.LSN) {
	rec.state.update(func(m *recordState) { m.RuleHeldAt = at })
}

// expire makes the primary's next monitor read the record from the CIB.
func (rec *recordKeeper) expire() {
	rec.state.update(func(m *recordState) { m.Recorded = time.Time{} })
}

// expireCIB makes the standby's next monitor take the CIB for changed.
func (rec *recordKeeper) expireCIB() {
	rec.state.update(func(m *recordState) { m.CIBWritten = time.Time{} })
}

// republishStored makes the next monitor publish again what this node has stored.
func (rec *recordKeeper) republishStored() { rec.state.update(func(m *recordState) { m.Told = "" }) }
