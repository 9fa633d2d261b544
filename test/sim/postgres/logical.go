package postgres

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

// Of logical replication the model has only what a consumer may receive. For that it behaves like this version.
const logicalVersion = 170007

func (c *conn) LogicalSlots(ctx context.Context) (logical.State, error) {
	if err := c.query(ctx, "LogicalSlots", ""); err != nil {
		return logical.State{}, err
	}
	s := c.server
	found := logical.State{
		Version: logicalVersion, Setting: s.postmaster.settings[logical.Setting],
		Mark: query.Mark(s.postmaster.settings[logical.MarkName]),
	}
	for _, name := range slices.Sorted(maps.Keys(s.data.slots)) {
		slot := s.data.slots[name]
		row := logical.Slot{Name: name, Physical: true, Valid: slot.restart != 0, Active: slot.active()}
		if row.Active {
			row.Client = slot.user.name()
		}
		found.Slots = append(found.Slots, row)
	}
	return found, nil
}

func (i *instance) ConfiguredSlots(ctx context.Context) (logical.State, error) {
	found, err := i.Settings(ctx, logical.Setting)
	return logical.State{Version: logicalVersion, Setting: found[logical.Setting]}, err
}

// PrimarySlots is never needed, because no node has a logical slot.
func (*instance) PrimarySlots(context.Context) (logical.State, error) { return logical.State{}, nil }

// AdvancePrimarySlot is never needed either.
func (*instance) AdvancePrimarySlot(context.Context, string, wal.LSN) error {
	return errors.ErrUnsupported
}

// SetSlotFailover is never needed either.
func (*instance) SetSlotFailover(context.Context, string) error { return errors.ErrUnsupported }

// OpenSubscriber is never needed, because no node has a subscription.
func (*instance) OpenSubscriber(context.Context, string) (system.Subscriber, error) {
	return nil, errors.ErrUnsupported
}

// LastFlushed returns the end of a node's flushed WAL, for Decodes and Holds.
func (c *Cluster) LastFlushed(m *machine.Node) *Commit {
	r := c.on(m).data.wal.lastFlushed()
	return &Commit{Position: r.position(), record: r}
}

// Decodes reports whether a running primary would send its WAL up to there by a slot with failover=true
// (StandbySlotsHaveCaughtup in slot.c).
func (c *Cluster) Decodes(m *machine.Node, upTo *Commit) bool {
	for name := range strings.SplitSeq(c.Setting(m, logical.Setting), ", ") {
		if slot := c.on(m).data.slots[name]; name != "" && (slot == nil || slot.restart < upTo.record.end) {
			return false
		}
	}
	return true
}
