package slots

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// session is a connection to this node's instance, and the slots that were found there.
type session struct {
	sl    *Manager
	conn  system.Conn
	self  string
	slots query.MemberSlots

	hasConsumers bool // it is a primary whose slots hold back the consumers of logical slots
}

// noteLimit warns once if no slot is created because max_slot_wal_keep_size sets no limit.
func (ss *session) noteLimit() {
	refused := ""
	if !ss.slots.Bounded() {
		refused = ss.slots.Limit // empty before PostgreSQL 13, where nothing can be done about it
	}
	if refused == ss.sl.State.Get().SlotsRefusedLimit {
		return
	}
	ss.sl.State.Update(func(st *State) { st.SlotsRefusedLimit = refused })
	if refused != "" {
		ss.sl.Log.Warnf("no replication slot is made: max_slot_wal_keep_size: found %s, expected a limit such as 10GB",
			refused)
	}
}

// releaseXmin clears the xmin of inactive slots: with hot_standby_feedback, VACUUM would remove no row until the
// standby is back. The slot of a standby that is away keeps its catalog_xmin, because PostgreSQL would otherwise
// invalidate that standby's logical slots. That ends with the slot; see room.share.
func (ss *session) releaseXmin(ctx context.Context, away func(slot string) bool) {
	for _, name := range slices.Sorted(maps.Keys(ss.slots.ByName)) {
		slot := ss.slots.ByName[name]
		var catalogXmin uint64
		if away(name) {
			catalogXmin = slot.CatalogXmin
		}
		if slot.Active || slot.Lost || !slot.Rows && slot.CatalogXmin == catalogXmin {
			continue
		}
		if err := ss.sl.DB.ReleaseXmin(ctx, name, catalogXmin); err != nil {
			ss.sl.Log.Infof("replication slot %s keeps VACUUM from removing rows: %v", name, err)
		}
	}
}

// keep creates or advances a slot for each position, and drops the slots of nodes that have left the cluster.
func (ss *session) keep(ctx context.Context, lsns map[string]wal.LSN) error {
	if !ss.slots.Bounded() {
		return ss.dropUnused(ctx)
	}
	for _, name := range slices.Sorted(maps.Keys(lsns)) {
		if err := ss.keepOne(ctx, name, lsns[name]); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return ss.dropLeft(ctx, lsns)
}

// keepOne creates or advances a slot, or recreates it if it is lost. It leaves an active slot alone.
func (ss *session) keepOne(ctx context.Context, name string, from wal.LSN) error {
	slot, exists := ss.slots.ByName[name]
	switch {
	case slot.Active:
		return nil
	case exists && !slot.Lost && from > slot.Restart:
		return ss.conn.AdvanceSlot(ctx, name, from)
	case exists && !slot.Lost:
		return nil
	case exists:
		if err := ss.conn.DropSlot(ctx, name); err != nil {
			return err
		}
	}
	return ss.create(ctx, name, from)
}

// create creates a slot for a standby that needs the WAL from an LSN on. A new slot begins at the last checkpoint, and
// PostgreSQL lets the consumers of logical slots read up to there at once. So with consumers, the slot is created only
// when its standby has flushed that far. Otherwise a consumer could receive commits that a failover loses.
func (ss *session) create(ctx context.Context, name string, from wal.LSN) error {
	made, err := ss.tryCreate(ctx, name, from)
	if made && err == nil {
		ss.sl.Log.Infof("replication slot %s is made", name)
	}
	return err
}

func (ss *session) tryCreate(ctx context.Context, name string, from wal.LSN) (made bool, err error) {
	if !ss.hasConsumers {
		return true, ss.conn.MakeSlot(ctx, name)
	}
	made, err = ss.conn.MakeSlotUpTo(ctx, name, from)
	if query.SQLState(err) == query.CodeLimitExceeded && from >= ss.slots.Redo {
		return true, ss.conn.MakeSlot(ctx, name) // the last free slot: only a checkpoint in progress is overlooked
	}
	return made, err
}

// dropUnused drops all inactive slots of a server whose limit has been removed: each would keep WAL until the disk is
// full.
func (ss *session) dropUnused(ctx context.Context) error {
	return ss.dropInactive(ctx, slices.Sorted(maps.Keys(ss.slots.ByName)),
		"max_slot_wal_keep_size does not limit the WAL that it keeps")
}

// dropInactive drops those of the named slots that exist and are not in use.
func (ss *session) dropInactive(ctx context.Context, names []string, why string) error {
	for _, name := range names {
		if slot, exists := ss.slots.ByName[name]; !exists || slot.Active {
			continue
		}
		ss.sl.Log.Infof("replication slot %s is dropped: %s", name, why)
		if err := ss.conn.DropSlot(ctx, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// dropLeft drops the slots of nodes that have left the cluster, or have no data. It reads the CIB only if an inactive
// slot has no known position.
func (ss *session) dropLeft(ctx context.Context, known map[string]wal.LSN) error {
	var unknown []string
	for _, name := range slices.Sorted(maps.Keys(ss.slots.ByName)) {
		slot := ss.slots.ByName[name]
		if _, stays := known[name]; !stays && !slot.Active {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	cib, err := ss.sl.CRM.CIB(ctx)
	if err != nil || len(cib.NodeNames) == 0 {
		return err
	}
	for _, node := range action.Without(cib.DatabaseNodes(ss.sl.Req.Instance), ss.self) {
		unknown = action.Without(unknown, query.MemberSlot(node))
	}
	return ss.dropInactive(ctx, unknown, "its node has left the cluster")
}
