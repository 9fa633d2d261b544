package syncrep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/failpoint"
)

// plan is a change, and the records that its steps need.
type plan struct {
	Change
	present *election.Record // in the CIB; nil if there is none
	record  election.Record  // has both rules
	setting string           // synchronous_standby_names as it is
	yields  bool             // the wanted rule is that of the user's list, which the agent's value overrides
}

// keepList brings the record and the setting up to date, in an order that loses no commit. present is the record in the
// CIB. stopped are the nodes whose standby has just been stopped, and will not be started again.
func (c *Changer) keepList(
	ctx context.Context, self string, status query.Status, history wal.History, present *election.Record,
	stopped []string,
) error {
	// 1. Find the rule in force. Somebody else may have changed the setting, and a notification may come before a
	// monitor has seen that.
	c.CheckOverwritten(status)
	have, err := c.RuleOf(status.SynchronousStandbyNames, self, c.Scores.Last().Nodes, status.Synchronous())
	if err != nil {
		return fmt.Errorf("synchronous_standby_names: %w", err)
	}

	// 2. Choose the wanted rule. If that fails, the setting stays, but the record must still get the rule in force.
	change := plan{Have: have, Want: have, present: present, setting: status.SynchronousStandbyNames}
	owner, wantErr := c.owner(ctx, status)
	c.mark(ctx, owner, status)
	switch {
	case owner.hidden != "":
		if want, err := c.RuleOf(owner.hidden, self, c.Scores.Last().Nodes, status.Synchronous()); err == nil {
			change.Want, change.Reorder, change.yields = want, true, true
		}
	case !owner.isTheirs && c.mayChangeList(ctx, have):
		if change.Want, err = c.wantedRule(ctx, self, status, present, have, stopped); err != nil {
			wantErr = fmt.Errorf("it is not known which standbys there are: %w", err)
		}
		change.Reorder = c.needsReorder(status.SynchronousStandbyNames, change.Want)
	}
	change.Interrupted = c.State.Get().ListChanging && !owner.isTheirs
	change.KnownInForce = c.Records.LastSeen().RuleInForceAt != 0

	// 3. Compute the record that has both rules.
	record, begins := recordOfTimeline(present, self, history, have)
	flushedLSNs := flushed(status.Standbys, history.Parent().End)
	flushedLSNs[self] = status.Current.LSN // the rule of a primary that is alone names the primary itself
	record, rulesChanged := record.Keep(have, change.Want, c.inForceSince(ctx, record, have), flushedLSNs)
	annotated := c.Records.Annotate(ctx, &record, status, flushedLSNs)
	majorityChanged := c.keepMajority(ctx, &record, status)
	contentChanged := begins || rulesChanged
	labelsChanged := annotated || majorityChanged
	change.record, change.RecordOutdated = record, contentChanged || labelsChanged

	// 4. Write the record, and change the setting if that is safe by now.
	reached, err := c.runChange(ctx, Planned, &change)
	if reached < Proposed {
		return err
	}
	return errors.Join(wantErr, err)
}

// runChange takes the steps that Next returns, until a step fails, has to wait, or is the last. It returns the stage
// that was reached.
func (c *Changer) runChange(ctx context.Context, at Stage, p *plan) (Stage, error) {
	for {
		if at == Proposed && !p.Have.Same(p.Want) {
			failpoint.Hit("monitor-list")
		}
		step, after := Next(at, p.Change)
		if proceed, err := c.take(ctx, step, p); !proceed || err != nil {
			return at, err
		}
		at = after
	}
}

// take carries out one step, and reports whether the change may proceed in this action.
func (c *Changer) take(ctx context.Context, step Step, p *plan) (proceed bool, err error) {
	if p.yields && (step == Apply || step == Reapply) {
		return true, c.giveWay(ctx)
	}
	switch step {
	case WriteRecord:
		p.record.AloneSince = aloneSince(p.record, c.Host.Now())
		return true, c.Records.Write(ctx, p.present, &p.record, p.Have.Loosens(p.Want))
	case Publish:
		return true, c.Records.PublishAsPrimary(ctx, p.record)
	case CheckStored:
		return c.enoughHaveStored(ctx, p.record, p.Have, p.Want)
	case CheckCopies:
		return true, c.Records.CheckAllCopies(ctx, p.record)
	case MakeDurable:
		return true, c.makeDurable(ctx, p.record)
	case Apply:
		c.State.Update(func(st *State) { st.ListAwaitedSince = time.Time{} })
		return true, c.changeList(ctx, p.Want, c.Conf.SyncSpec.Setting(p.Want))
	case Reapply:
		if p.Reorder {
			return true, c.changeList(ctx, p.Want, c.Conf.SyncSpec.Setting(p.Want))
		}
		// The text stays as it is. Example: the list is ANY 1 (*), n2 still runs PAF, and n3 is off, so the rule names
		// only n2. If the rule replaced the text, n3 could not be added later, because the list is not changed beside
		// PAF. Commits would wait for n2 although n3 streams.
		return true, c.changeList(ctx, p.Want, p.setting)
	case NoteInForce:
		return true, c.noteInForce(ctx)
	case Done:
	}
	return false, nil
}

// recordOfTimeline returns the record of this primary's timeline, and whether it is a new one.
func recordOfTimeline(
	present *election.Record, self string, h wal.History, have election.Rule,
) (record election.Record, begins bool) {
	if !present.Describes(self, h) || len(present.Next) > 0 {
		return present.Promoted(self, h, have), true
	}
	return *present, false
}

// aloneSince returns the value for Record.AloneSince.
func aloneSince(r election.Record, now time.Time) uint64 {
	switch {
	case !r.Alone():
		return 0
	case r.AloneSince == 0:
		return uint64(now.Unix())
	}
	return r.AloneSince
}

// inForceSince returns an LSN from which commits have waited for the current list. Once enough standbys have flushed up
// to that LSN, the record drops its older rules. Zero keeps the older rules.
func (c *Changer) inForceSince(ctx context.Context, record election.Record, have election.Rule) wal.LSN {
	at := c.Records.LastSeen().RuleInForceAt
	if at == 0 || !record.Alone() || have.IsAlone() {
		return at
	}

	// The primary was alone, and has a list again. It stays on record as alone until it has vouched for what a listed
	// standby has stored. Otherwise the commands would promise a failover that no standby could prove. Example: n1 is
	// alone. n2 is started, catches up, and is listed. n1 is lost before it has vouched for the record of n2. By its
	// own vote, n2 cannot rule out a later record in which n1 is alone again.
	summaries, err := c.Records.Published(ctx)
	hasCurrentRecord := func(node string) bool {
		summary, found := summaries[node]
		return !found || summary.RecordIsCurrent // an outsider publishes no summary
	}
	if err != nil || !slices.ContainsFunc(have.Of, hasCurrentRecord) {
		return 0
	}
	return at
}

// makeDurable does two things with a proposed record that the standbys have stored. It stores the record on the
// primary's own disk, so that the primary's later votes show it. And it raises admin_epoch, so that the CIB of a
// returning node does not replace the record. The epoch is for stopped instances, which have stored nothing. Example:
// n3 is off, and n1 continues alone. n3 returns with a CIB that has a higher epoch, so the cluster takes that copy. The
// record would again say that commits wait for a standby.
//
// This must not happen before the standbys have stored the record. Example: n1 is cut off, and proposes a looser rule
// that nobody stores. The administrator changes the configuration on n2. If n1 had raised admin_epoch, its CIB would
// undo that change when n1 returns.
func (c *Changer) makeDurable(ctx context.Context, proposed election.Record) error {
	if err := c.Records.RaiseAdminEpoch(ctx); err != nil {
		return err
	}

	// This write stores the record, because it is no longer a proposal. It also changes the CIB once more: Pacemaker
	// 2.1.5 saves admin_epoch only with the next change.
	const isProposal = false
	again := proposed
	return c.Records.Write(ctx, &proposed, &again, isProposal)
}

// changeList changes a primary's setting. It saves the state first, because this action may be killed at any point.
func (c *Changer) changeList(ctx context.Context, want election.Rule, setting string) error {
	// The noted LSN is that of the old list. Example: n1 has noted LSN 500 under ANY 1 (n2, n3). n3 alone confirms a
	// commit at LSN 700, and the list becomes ANY 1 (n2). n2 has flushed up to LSN 600. By the noted LSN the record
	// would drop the old rule, and n2 could be elected without the commit.
	c.Records.SetRuleInForceAt(0)
	c.State.Save(func(st *State) { st.ListInputs, st.ListChanging = "", true })
	if err := c.setSetting(ctx, setting); err != nil {
		return err
	}
	c.State.Update(func(st *State) { st.ListChanging = false })
	failpoint.Hit("monitor-listed")
	if want.IsAlone() {
		c.Log.Warnf("no standby is left to acknowledge commits, " +
			"and this primary runs without a synchronous standby: " +
			"no other node can be promoted until one has caught up")
	} else {
		c.Log.Infof("commits wait for %d of %s", want.Need, strings.Join(want.Of, ", "))
	}
	return nil
}

// noteInForce notes an LSN that was reached while commits waited for the current list. The reload alone does not show
// that: PostgreSQL's checkpointer tells the sessions that they have to wait, and it may be busy. The LSN is zero then,
// and the next monitor asks again.
func (c *Changer) noteInForce(ctx context.Context) error {
	conn, err := c.DB.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	at, err := conn.CommitsWaitFrom(ctx)
	c.Records.SetRuleInForceAt(at)
	return err
}
