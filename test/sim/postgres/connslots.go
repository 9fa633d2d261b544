package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/sim/machine"
)

func slotError(code, name, what string) error {
	return &pgconn.PgError{Severity: "ERROR", Code: code, Message: fmt.Sprintf("replication slot %q %s", name, what)}
}

func (c *conn) MemberSlots(ctx context.Context) (query.MemberSlots, error) {
	if err := c.query(ctx, "MemberSlots", ""); err != nil {
		return query.MemberSlots{}, err
	}
	s := c.server
	found := query.MemberSlots{
		Limit: fmt.Sprintf("%dMB", s.node.cluster.config.SlotLimit>>20), Redo: s.data.checkpoint.begin,
		Used: s.postmaster.settings[slotName], ByName: map[string]query.MemberSlotState{},
		Others: map[string]query.MemberSlotState{},
	}
	for name, slot := range s.data.slots {
		into := found.Others
		if query.IsMemberSlot(name) && name != query.ArchiveSlot {
			into = found.ByName
		}
		into[name] = query.MemberSlotState{Active: slot.active(), Lost: slot.restart == 0, Restart: slot.restart}
	}
	return found, nil
}

func (c *conn) MakeSlot(ctx context.Context, name string) error {
	if err := c.query(ctx, "MakeSlot", name); err != nil {
		return err
	}
	return c.server.data.makeSlot(name)
}

func (d *dataDir) makeSlot(name string) error {
	if d.slots[name] != nil {
		return slotError("42710", name, "already exists")
	}
	d.slots[name] = &slot{restart: d.checkpoint.begin, saved: d.checkpoint.begin}
	return nil
}

func (c *conn) MakeSlotUpTo(ctx context.Context, name string, limit wal.LSN) (bool, error) {
	if err := c.query(ctx, "MakeSlotUpTo", name); err != nil || c.server.data.checkpoint.begin > limit {
		return false, err
	}
	err := c.server.data.makeSlot(name)
	return err == nil, err
}

// acquire returns a slot that nobody uses (ReplicationSlotAcquire in slot.c).
func (c *conn) acquire(ctx context.Context, call, name string) (*slot, error) {
	if err := c.query(ctx, call, name); err != nil {
		return nil, err
	}
	switch slot := c.server.data.slots[name]; {
	case slot == nil:
		return nil, slotError("42704", name, "does not exist")
	case slot.active():
		return nil, slotError("55006", name, "is active")
	default:
		return slot, nil
	}
}

func (c *conn) DropSlot(ctx context.Context, name string) error {
	_, err := c.acquire(ctx, "DropSlot", name)
	if err == nil {
		delete(c.server.data.slots, name)
	}
	return err
}

// AdvanceSlot goes no further than what is flushed or replayed, and never back (pg_replication_slot_advance in
// slotfuncs.c).
func (c *conn) AdvanceSlot(ctx context.Context, name string, to wal.LSN) error {
	slot, err := c.acquire(ctx, "AdvanceSlot", name)
	if err != nil {
		return err
	}
	if to = min(to, c.server.standing().Replayed.LSN); slot.restart == 0 || to < slot.restart {
		return slotError("55000", name, "cannot be advanced to "+to.String())
	}
	slot.restart = to
	return nil
}

// ReleaseXmin has nothing to release: hot_standby_feedback is off.
func (i *instance) ReleaseXmin(ctx context.Context, _ string, _ uint64) error {
	_, err := i.connect(ctx, "ReleaseRows")
	return err
}

// DropSlots removes all physical slots of a node.
func (c *Cluster) DropSlots(m *machine.Node) { clear(c.on(m).data.slots) }

// SlotCount returns how many it has.
func (c *Cluster) SlotCount(m *machine.Node) int { return len(c.on(m).data.slots) }

// errNoSpaceModel makes the agent leave the limit of the slots as it is.
var errNoSpaceModel = errors.New("a simulated disk has no size")

func (*instance) WALSpace(context.Context) (volumes.Space, error) {
	return volumes.Space{}, errNoSpaceModel
}

func (*conn) WALUse(context.Context) (query.WALUse, error) { return query.WALUse{}, errNoSpaceModel }
