package slots

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// slotKeeper looks after the slots of this node's instance.
type slotKeeper struct {
	sl   *Manager
	conn system.Conn
	self string
	has  pg.MemberSlots
}

// noteLimit says once why no slot is made.
func (k *slotKeeper) noteLimit() {
	refused := ""
	if !k.has.Bounded() {
		refused = cmp.Or(k.has.Limit, "none")
	}
	if refused == k.sl.state.Get().SlotsRefusedLimit {
		return
	}
	k.sl.state.Update(func(m *State) { m.SlotsRefusedLimit = refused })
	if refused != "" {
		k.sl.log.Warnf("no replication slot is made: max_slot_wal_keep_size: found %s, expected a limit such as 10GB", refused)
	}
}

// releaseRows is for the slots that nobody uses: with hot_standby_feedback no VACUUM would remove a row until the standby is back.
// The slot of one that is away goes on keeping rows of the catalogs, because PostgreSQL would invalidate that standby's logical
// slots without them. That ends with the slot, at max_slot_wal_keep_size.
func (k *slotKeeper) releaseRows(ctx context.Context, away func(slot string) bool) {
	for name, slot := range k.has.ByName {
		var catalogXmin uint64
		if away(name) {
			catalogXmin = slot.CatalogXmin
		}
		if slot.Active || slot.Lost || !slot.Rows && slot.CatalogXmin == catalogXmin {
			continue
		}
		if err := k.sl.db.ReleaseXmin(ctx, name, catalogXmin); err != nil {
			k.sl.log.Infof("replication slot %s keeps VACUUM from removing rows: %v", name, err)
		}
	}
}

// keep has a slot for each member whose place is known, and drops those of nodes that have left the cluster.
func (k *slotKeeper) keep(ctx context.Context, places map[string]wal.LSN) error {
	if !k.has.Bounded() {
		return k.dropUnused(ctx)
	}
	for _, name := range slices.Sorted(maps.Keys(places)) {
		if err := k.keepOne(ctx, name, places[name]); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return k.dropLeft(ctx, places)
}

func (k *slotKeeper) keepOne(ctx context.Context, name string, from wal.LSN) error {
	slot, there := k.has.ByName[name]
	switch {
	case slot.Active:
		return nil
	case there && !slot.Lost && from > slot.Restart:
		return k.conn.AdvanceSlot(ctx, name, from)
	case there && !slot.Lost:
		return nil
	case there:
		if err := k.conn.DropSlot(ctx, name); err != nil {
			return err
		}
	}
	k.sl.log.Infof("replication slot %s is made", name)
	return k.conn.MakeSlot(ctx, name)
}

// dropUnused is for a server whose limit was taken away when it had slots: each would keep WAL until the disk is full.
func (k *slotKeeper) dropUnused(ctx context.Context) error {
	for name, slot := range k.has.ByName {
		if slot.Active {
			continue
		}
		k.sl.log.Infof("replication slot %s is dropped: max_slot_wal_keep_size does not limit the WAL that it keeps", name)
		if err := k.conn.DropSlot(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// dropLeft asks which nodes there are only if a slot is of none that is known.
func (k *slotKeeper) dropLeft(ctx context.Context, known map[string]wal.LSN) error {
	var doubtful []string
	for name, slot := range k.has.ByName {
		if _, stays := known[name]; !stays && !slot.Active {
			doubtful = append(doubtful, name)
		}
	}
	if len(doubtful) == 0 {
		return nil
	}
	cib, err := k.sl.crm.CIB(ctx)
	if err != nil || len(cib.NodeNames) == 0 {
		return err
	}
	for _, node := range action.Without(cib.NodeNames, k.self) {
		doubtful = action.Without(doubtful, pg.MemberSlot(node))
	}
	for _, name := range doubtful {
		k.sl.log.Infof("replication slot %s is dropped: its node has left the cluster", name)
		if err := k.conn.DropSlot(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}
