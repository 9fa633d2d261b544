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
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// keepList brings the record and the setting up to date, in an order that loses no commit.
func (sy *Keeper) keepList(ctx context.Context, self string, status pg.Status, h wal.History, present *election.Record, stopped []string) error {
	nodes := sy.scores.Last().Nodes
	have, err := sy.RuleOf(status.SynchronousStandbyNames, self, nodes, synchronous(status.Standbys))
	if err != nil {
		return fmt.Errorf("synchronous_standby_names: %w", err)
	}
	want, asked, free := have, error(nil), sy.mayChangeList(ctx, have)
	if free {
		want, asked = sy.wantedRule(ctx, self, status, present, have, stopped)
	}
	if asked != nil { // the record is kept all the same
		asked = fmt.Errorf("it is not known which standbys there are: %w", asked)
	}
	st, heldAt := sy.state.Get(), sy.records.LastSeen().RuleHeldAt
	record, begins := recordOfTimeline(present, self, h, have)
	at := flushed(status.Standbys, h.Parent().End)
	at[self] = status.Current.LSN
	record, changed := record.Keep(have, want, sy.heldSince(ctx, record, have), at)
	if changed = changed || begins || record.Revision == 0; changed {
		record.AloneSince = aloneSince(record, sy.host.Now())
		if err := sy.records.Write(ctx, present, &record, have.Loosens(want)); err != nil {
			return err
		}
	}
	if err := sy.records.PublishAsPrimary(ctx, record); err != nil {
		return err
	}
	if have.Same(want) {
		switch {
		case st.ListChanging, // what was written then would come into force with any reload
			free && sy.needsReorder(status.SynchronousStandbyNames, want):
			asked = errors.Join(asked, sy.changeList(ctx, want))
		case !changed && heldAt == 0:
			asked = errors.Join(asked, sy.noteInForce(ctx))
		}
		return asked
	}
	return sy.moveList(ctx, record, have, want)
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
	at := sy.records.LastSeen().RuleHeldAt
	if at == 0 || !record.Alone() || have.IsAlone() {
		return at
	}
	known, err := sy.records.Published(ctx)
	if err != nil || !slices.ContainsFunc(have.Of, func(node string) bool { k, found := known[node]; return !found || k.Unbroken }) {
		return 0
	}
	return at
}

// moveList changes a primary's setting when the record has both rules. A looser rule waits until the nodes have confirmed it.
func (sy *Keeper) moveList(ctx context.Context, record election.Record, have, want election.Rule) error {
	failpoint.Hit("monitor-list")
	if have.Loosens(want) {
		if confirmed, err := sy.confirmed(ctx, record, have, want); !confirmed {
			return err
		}
		if err := sy.records.CheckAllCopies(ctx, record.String()); err != nil {
			return err
		}
		if err := sy.makeDurable(ctx, record); err != nil {
			return err
		}
	}
	sy.state.Update(func(st *State) { st.ListAwaitedSince = time.Time{} })
	return sy.changeList(ctx, want)
}

// makeDurable stores a proposed record, and raises admin_epoch so that no returning node's CIB replaces it: older agents store
// nothing. Pacemaker saves the epoch only with the next change, so the record is written once more. This must not happen before the
// confirmations, or the CIB of a primary that is cut off would replace what the administrator has changed since.
func (sy *Keeper) makeDurable(ctx context.Context, proposed election.Record) error {
	if err := sy.crm.RaiseAdminEpoch(ctx); err != nil {
		return err
	}
	again := proposed
	return sy.records.Write(ctx, &proposed, &again, false)
}

// changeList changes a primary's setting. It saves the state first: if this action is killed, the next one must not assume that the
// new rule held at an LSN from before the change.
func (sy *Keeper) changeList(ctx context.Context, want election.Rule) error {
	sy.records.SetRuleHeldAt(0)
	sy.state.Save(func(st *State) { st.ListInputs, st.ListChanging = "", true })
	if err := sy.setList(ctx, want); err != nil {
		return err
	}
	sy.state.Update(func(st *State) { st.ListChanging = false })
	failpoint.Hit("monitor-listed")
	if want.IsAlone() {
		sy.log.Warnf("no standby is left to confirm commits, and this primary goes on alone: no other node can be promoted until one has caught up")
	} else {
		sy.log.Infof("commits wait for %d of %s", want.Need, strings.Join(want.Of, ", "))
	}
	return nil
}

// noteInForce notes an LSN that was reached while commits waited for the current list.
func (sy *Keeper) noteInForce(ctx context.Context) error {
	conn, err := sy.db.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	at, err := conn.CommitsWaitFrom(ctx)
	sy.records.SetRuleHeldAt(at)
	return err
}
