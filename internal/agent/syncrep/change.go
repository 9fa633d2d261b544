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

// keepList brings the record and the setting up to date, in the order that loses nothing.
func (sy *Keeper) keepList(ctx context.Context, self string, status pg.Status, h wal.History, present *election.Record, stopped []string) error {
	nodes := sy.scores.Last().Nodes
	have, err := sy.RuleOf(status.SynchronousStandbyNames, self, nodes, synchronous(status.Standbys))
	if err != nil {
		return fmt.Errorf("synchronous_standby_names: %w", err)
	}
	want, asked, free := have, error(nil), sy.mayChangeList(ctx, have)
	if free {
		want, asked = sy.nextRule(ctx, self, status, present, have, stopped)
	}
	if asked != nil { // the record is kept all the same
		asked = fmt.Errorf("it is not known which standbys there are: %w", asked)
	}
	m, heldAt := sy.state.Get(), sy.records.LastSeen().RuleHeldAt
	record, begins := reignOf(present, self, h, have)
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
		case m.ListChanging, // what was written then would come into force with any reload
			free && sy.otherOrder(status.SynchronousStandbyNames, want):
			asked = errors.Join(asked, sy.changeList(ctx, want))
		case !changed && heldAt == 0:
			asked = errors.Join(asked, sy.noteListHeld(ctx))
		}
		return asked
	}
	return sy.moveList(ctx, record, have, want)
}

// reignOf is the record of this primary's timeline, and whether it is a new one.
func reignOf(present *election.Record, self string, h wal.History, have election.Rule) (r election.Record, begins bool) {
	if !present.Describes(self, h) || len(present.Next) > 0 {
		return present.Promoted(self, h, have), true
	}
	return *present, false
}

// aloneSince is what a record is to say of since when its primary is alone.
func aloneSince(r election.Record, now time.Time) uint64 {
	switch {
	case !r.Alone():
		return 0
	case r.AloneSince == 0:
		return uint64(now.Unix())
	}
	return r.AloneSince
}

// heldSince is the place in the WAL from which on commits have gone by the list; zero keeps the earlier rules in the record. That
// the primary was alone stays there until a standby is unbroken: no election would do without the primary before.
func (sy *Keeper) heldSince(ctx context.Context, record election.Record, have election.Rule) wal.LSN {
	at := sy.records.LastSeen().RuleHeldAt
	if at == 0 || !record.Alone() || have.IsAlone() {
		return at
	}
	known, err := sy.records.Published(ctx)
	if err != nil || !slices.ContainsFunc(have.Of, func(node string) bool { k, tells := known[node]; return !tells || k.Unbroken }) {
		return 0
	}
	return at
}

// moveList changes a primary's setting when the record knows both rules. A looser one waits until no election can go by the older
// rule alone: the standbys confirm with their next monitor, and a later monitor here comes back to it.
func (sy *Keeper) moveList(ctx context.Context, record election.Record, have, want election.Rule) error {
	failpoint.Hit("monitor-list")
	if have.Loosens(want) {
		if confirmed, err := sy.confirmed(ctx, record, have, want); !confirmed {
			return err
		}
		if err := sy.records.CheckAllCopies(ctx, record.String()); err != nil {
			return err
		}
		if err := sy.makeLasting(ctx, record); err != nil {
			return err
		}
	}
	sy.state.Update(func(m *State) { m.ListAwaitedSince = time.Time{} })
	return sy.changeList(ctx, want)
}

// makeLasting stores a proposed record, and has the CIB outrank any that a node may bring back, for the sake of older agents,
// which store nothing. Pacemaker saves that with the next change only, so the record is written once more. It must not come
// earlier: the CIB of a primary that is cut off would replace what the administrator has changed since.
func (sy *Keeper) makeLasting(ctx context.Context, proposed election.Record) error {
	if err := sy.crm.RaiseAdminEpoch(ctx); err != nil {
		return err
	}
	again := proposed
	return sy.records.Write(ctx, &proposed, &again, false)
}

// changeList is setList for a primary. What is remembered is written first: if this action is killed, the next one must not
// take a place for held that was reached before the change.
func (sy *Keeper) changeList(ctx context.Context, want election.Rule) error {
	sy.records.SetRuleHeldAt(0)
	sy.state.Save(func(m *State) { m.ListInputs, m.ListChanging = "", true })
	if err := sy.setList(ctx, want); err != nil {
		return err
	}
	sy.state.Update(func(m *State) { m.ListChanging = false })
	failpoint.Hit("monitor-listed")
	if want.IsAlone() {
		sy.log.Warnf("no standby is left to confirm commits, and this primary goes on alone: no other node can be promoted until one has caught up")
	} else {
		sy.log.Infof("commits wait for %d of %s", want.Need, strings.Join(want.Of, ", "))
	}
	return nil
}

// noteListHeld remembers a place in the WAL that was reached when commits went by the list.
func (sy *Keeper) noteListHeld(ctx context.Context) error {
	conn, err := sy.db.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	at, err := conn.CommitsWaitFrom(ctx)
	sy.records.SetRuleHeldAt(at)
	return err
}
