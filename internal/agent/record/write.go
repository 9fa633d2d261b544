package record

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
)

// Write makes wanted the cluster's, in the place of present, and gives it its version. This node has it on its disk first,
// unless it only proposes a looser rule: one that never comes into force is not to outlast the node.
func (rec *Keeper) Write(ctx context.Context, present, wanted *election.Record, proposes bool) error {
	failpoint.Hit("monitor-record")
	m := rec.state.Get()
	if present == nil {
		if last := rec.lastSerial(ctx); last > 0 { // a node that is away may have seen more
			wanted.Serial = max(last+1, wanted.InTerm(rec.TermByClock()).Serial)
		}
	}
	if present.Version().Serial == wanted.Serial || rec.KeepsList() {
		wanted.Revision++
	}
	rec.cause.AddTo(wanted, rec.server.PromotedAt())
	if !proposes || !rec.Stored().Record.SamePromotion(wanted) {
		if _, err := rec.storeOrWarn(ctx, seeing(*wanted)); err != nil {
			return err
		}
	}
	rec.journal.NoteRecord(m.Record, wanted.String())
	rec.log.Infof("the cluster's record of its timelines is now: %s", wanted)
	// Remembered first: of a write that was given up nobody knows whether it was done, and
	// what is remembered is what restore takes for the later one.
	rec.state.Save(func(m *State) { m.Record, m.Recorded, m.RuleHeldAt = wanted.String(), time.Time{}, 0 })
	if err := rec.crm.SetProperty(ctx, rec.req.Instance, wanted.String()); err != nil {
		return err
	}
	rec.state.Update(func(m *State) { m.Recorded = rec.host.Now() })
	return nil
}

// lastSerial is the highest serial that a node has stored of a record that was deleted, or cannot be read.
func (rec *Keeper) lastSerial(ctx context.Context) uint64 {
	last := rec.Stored().LastSerial
	known, _ := rec.Published(ctx) // this node's own is the latest one as a rule
	for _, k := range known {
		last = max(last, k.Version.Serial)
	}
	return last
}

// WriteBegun writes the record of a promotion that is about to begin, to the disk and to the CIB. Where the agent keeps the list, the
// CIB is made to outrank any that a node may bring back. That comes first: Pacemaker saves it with the next change only.
func (rec *Keeper) WriteBegun(ctx context.Context, next election.Record) error {
	var unstored error
	err := parallel.Beside(
		func() { _, unstored = rec.storeOrWarn(ctx, seeing(next)) },
		func() error {
			if rec.KeepsList() {
				if err := rec.crm.RaiseAdminEpoch(ctx); err != nil {
					return err
				}
			}
			return rec.crm.SetProperty(ctx, rec.req.Instance, next.String())
		})
	if err == nil { // else the first monitor may go on from the record before
		rec.state.Save(func(m *State) { m.Record, m.Recorded = next.String(), rec.host.Now() })
	}
	return errors.Join(err, unstored)
}

// CheckCopy says whether a node's own copy of the CIB has the record.
func (rec *Keeper) CheckCopy(ctx context.Context, node, record string) error {
	there, err := rec.crm.PropertyAt(ctx, node, rec.req.Instance)
	if err == nil && there != record {
		err = errors.New("it has another one")
	}
	if err != nil {
		return fmt.Errorf("commits go on waiting until %s has the cluster's record: %w", node, err)
	}
	return nil
}

// CheckAllCopies says whether every node of the partition has the record in its own copy of the CIB. It is all that a node with
// an older agent goes by.
func (rec *Keeper) CheckAllCopies(ctx context.Context, record string) error {
	members, err := rec.crm.Members(ctx)
	if err != nil {
		return err
	}
	return parallel.Each(members, func(node string) error { return rec.CheckCopy(ctx, node, record) })
}
