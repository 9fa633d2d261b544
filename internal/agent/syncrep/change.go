package syncrep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/wal"
)

// plan is a change, and the records that its steps need.
type plan struct {
	Change
	present *election.Record // in the CIB; nil if there is none
	record  election.Record  // has both rules
	setting string           // synchronous_standby_names as it is
}

// keepList brings the record and the setting up to date, in an order that loses no commit.
func (sy *Keeper) keepList(
	ctx context.Context, self string, status query.Status, h wal.History, present *election.Record, stopped []string,
) error {
	sy.CheckOverwritten(status) // a notification may come before a monitor has seen a change
	have, err := sy.RuleOf(status.SynchronousStandbyNames, self, sy.Scores.Last().Nodes, status.Synchronous())
	if err != nil {
		return fmt.Errorf("synchronous_standby_names: %w", err)
	}
	p := plan{Change: Change{Have: have, Want: have}, present: present, setting: status.SynchronousStandbyNames}
	var wantErr error
	if sy.mayChangeList(ctx, have) {
		if p.Want, err = sy.wantedRule(ctx, self, status, present, have, stopped); err != nil { // the record is still kept up to date
			wantErr = fmt.Errorf("it is not known which standbys there are: %w", err)
		}
		p.Reorder = sy.needsReorder(status.SynchronousStandbyNames, p.Want)
	}
	p.Interrupted, p.KnownInForce = sy.State.Get().ListChanging, sy.Records.LastSeen().RuleInForceAt != 0

	record, begins := recordOfTimeline(present, self, h, have)
	at := flushed(status.Standbys, h.Parent().End)
	at[self] = status.Current.LSN
	record, changed := record.Keep(have, p.Want, sy.heldSince(ctx, record, have), at)
	identified := sy.Records.Identify(ctx, &record)
	counted := sy.keepMajority(ctx, &record, status)
	p.record, p.RecordOutdated = record, changed || begins || identified || counted || record.Revision == 0

	reached, err := sy.runChange(ctx, Planned, &p)
	if reached < Proposed {
		return err
	}
	return errors.Join(wantErr, err)
}

// runChange takes the steps that Next returns until one fails, has to wait, or is the last. It returns the stage that was reached.
func (sy *Keeper) runChange(ctx context.Context, at Stage, p *plan) (Stage, error) {
	for {
		if at == Proposed && !p.Have.Same(p.Want) {
			failpoint.Hit("monitor-list")
		}
		step, after := Next(at, p.Change)
		if proceed, err := sy.take(ctx, step, p); !proceed || err != nil {
			return at, err
		}
		at = after
	}
}

// take carries out one step, and reports whether the change may proceed in this action.
func (sy *Keeper) take(ctx context.Context, step Step, p *plan) (proceed bool, err error) {
	switch step {
	case WriteRecord:
		p.record.AloneSince = aloneSince(p.record, sy.Host.Now())
		return true, sy.Records.Write(ctx, p.present, &p.record, p.Have.Loosens(p.Want))
	case Publish:
		return true, sy.Records.PublishAsPrimary(ctx, p.record)
	case CheckConfirmations:
		return sy.confirmed(ctx, p.record, p.Have, p.Want)
	case CheckCopies:
		return true, sy.Records.CheckAllCopies(ctx, p.record)
	case MakeDurable:
		return true, sy.makeDurable(ctx, p.record)
	case Apply:
		sy.State.Update(func(st *State) { st.ListAwaitedSince = time.Time{} })
		return true, sy.changeList(ctx, p.Want, sy.Conf.SyncSpec.Setting(p.Want))
	case Reapply:
		if p.Reorder {
			return true, sy.changeList(ctx, p.Want, sy.Conf.SyncSpec.Setting(p.Want))
		}
		// The text stays as it is. Example: the list is ANY 1 (*), n2 still runs PAF, and n3 is off. The rule names only
		// n2 then, and the list cannot be changed again beside PAF. Commits would later wait for n2 although n3 streams.
		return true, sy.changeList(ctx, p.Want, p.setting)
	case NoteInForce:
		return true, sy.noteInForce(ctx)
	case Done:
	}
	return false, nil
}

// recordOfTimeline returns the record of this primary's timeline, and whether it is a new one.
func recordOfTimeline(present *election.Record, self string, h wal.History, have election.Rule) (r election.Record, begins bool) {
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

// heldSince returns an LSN from which commits have waited for the current list. Zero keeps the earlier rules in the record. The rule
// that the primary was alone stays until a standby is unbroken, because before that no election could do without the primary.
func (sy *Keeper) heldSince(ctx context.Context, record election.Record, have election.Rule) wal.LSN {
	at := sy.Records.LastSeen().RuleInForceAt
	if at == 0 || !record.Alone() || have.IsAlone() {
		return at
	}
	known, err := sy.Records.Published(ctx)
	if err != nil || !slices.ContainsFunc(have.Of, func(node string) bool { k, found := known[node]; return !found || k.RecordIsCurrent }) {
		return 0
	}
	return at
}

// makeDurable stores a proposed record, and raises admin_epoch so that no returning node's CIB replaces it: older agents store
// nothing. Pacemaker saves the epoch only with the next change, so the record is written once more. This must not happen before the
// confirmations, or the CIB of a primary that is cut off would replace what the administrator has changed since.
func (sy *Keeper) makeDurable(ctx context.Context, proposed election.Record) error {
	if err := sy.Records.RaiseAdminEpoch(ctx); err != nil {
		return err
	}
	again := proposed
	return sy.Records.Write(ctx, &proposed, &again, false)
}

// changeList changes a primary's setting. It saves the state first: if this action is killed, the next one must not assume that the
// new rule held at an LSN from before the change.
func (sy *Keeper) changeList(ctx context.Context, want election.Rule, setting string) error {
	sy.Records.SetRuleInForceAt(0)
	sy.State.Save(func(st *State) { st.ListInputs, st.ListChanging = "", true })
	if err := sy.setSetting(ctx, setting); err != nil {
		return err
	}
	sy.State.Update(func(st *State) { st.ListChanging = false })
	failpoint.Hit("monitor-listed")
	if want.IsAlone() {
		sy.Log.Warnf("no standby is left to acknowledge commits, and this primary runs without a synchronous standby: " +
			"no other node can be promoted until one has caught up")
	} else {
		sy.Log.Infof("commits wait for %d of %s", want.Need, strings.Join(want.Of, ", "))
	}
	return nil
}

// noteInForce notes an LSN that was reached while commits waited for the current list.
func (sy *Keeper) noteInForce(ctx context.Context) error {
	conn, err := sy.DB.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	at, err := conn.CommitsWaitFrom(ctx)
	sy.Records.SetRuleInForceAt(at)
	return err
}
