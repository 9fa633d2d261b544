package slots

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
)

// The slots never fill a disk. A monitor drops those of the agent that keep more than their share of today's room. It
// also has max_slot_wal_keep_size follow that room, so that PostgreSQL does the same while no monitor runs. The slot
// that keeps most goes first, since the end of any other would free nothing.

// hasSpaceShrunk reports whether a quarter of the free space has gone since the last check.
func (sl *Manager) hasSpaceShrunk(ctx context.Context) bool {
	before := sl.State.Get().SlotsFreeSpace
	if before == 0 {
		return false
	}
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	disk, err := sl.DB.WALSpace(ctx)
	return err == nil && disk.Free < before-before/4
}

// fitIntoRoom limits the WAL that this node's slots keep.
func (ss *session) fitIntoRoom(ctx context.Context) error {
	if ss.slots.Limit == "" { // before PostgreSQL 13
		return nil
	}
	r, err := ss.measureRoom(ctx)
	if err != nil {
		return err
	}
	author, authorErr := ss.limitAuthor(ctx)
	isAgentsLimit := authorErr == nil && author.Users == ""
	most := r.whole() // a larger limit of the user's counts, as long as the disk has room
	if isAgentsLimit {
		most = r.share()
	}
	dropped, err := ss.tendIdleSlots(ctx, r, most)
	err = errors.Join(err, authorErr)
	switch {
	case !ss.sl.Settings.MayReload():
	case author.HidesUsers():
		ss.sl.Log.Infof("%s is %s in your configuration, and the agent removes its own value", query.SlotLimitSetting,
			author.Users)
		err = errors.Join(err, ss.sl.DB.GiveWay(ctx, query.SlotLimitSetting))
	case isAgentsLimit && r.isLimitOutdated():
		err = errors.Join(err, ss.setLimit(ctx, r.limit()))
	}
	if dropped || isAgentsLimit && r.kept() > r.limit() {
		err = errors.Join(err, ss.sl.requestCheckpoint(ctx))
	}
	return err
}

// measureRoom also notes what makes the next check due. If that fails, no monitor checks before the usual time.
func (ss *session) measureRoom(ctx context.Context) (r room, err error) {
	r.disk, err = ss.sl.DB.WALSpace(ctx)
	if err == nil {
		r.WALUse, err = ss.conn.WALUse(ctx)
	}
	ss.sl.State.Update(func(st *State) { st.SlotsFreeSpace, st.SlotsIdleTimeout = r.disk.Free, r.IdleTimeout })
	return r, err
}

// limitAuthor returns who has set the limit. A value of the parameter settings is the user's, even if the agent has
// chosen the same.
func (ss *session) limitAuthor(ctx context.Context) (query.Authorship, error) {
	forAll, _ := settings.Parse(ss.sl.Conf.Settings) // the keeper of the settings reports an error
	if value, isSet := forAll[query.SlotLimitSetting]; isSet {
		return query.Authorship{Users: value}, nil
	}
	return ss.conn.Authorship(ctx, query.SlotLimitSetting)
}

// tendIdleSlots drops the agent's unused slots that keep more than so many bytes. It advances the others to where they
// are, which counts as a use for idle_replication_slot_timeout (ReplicationSlotRelease in slot.c).
func (ss *session) tendIdleSlots(ctx context.Context, r room, most uint64) (dropped bool, err error) {
	for _, slot := range r.idleSlots() {
		switch {
		case slot.Retained > most && slot.Restart < ss.slots.Redo:
			ss.sl.Log.Warnf("a replication slot keeps more WAL than there is room for, and is dropped: %s keeps "+
				"%d MB, and %d MB are free", slot.Name, slot.Retained/megabyte, r.disk.Free/megabyte)
			if err := ss.conn.DropSlot(ctx, slot.Name); err != nil {
				return dropped, fmt.Errorf("%s: %w", slot.Name, err)
			}
			delete(ss.slots.ByName, slot.Name)
			dropped = true
		case r.IdleTimeout > 0:
			err = errors.Join(err, ss.conn.AdvanceSlot(ctx, slot.Name, slot.Restart))
		}
	}
	return dropped, err
}

// setLimit writes an odd number of megabytes. PostgreSQL shows that as it is, and a value that the user sets later is
// unlikely to be the same, and so to pass for the agent's. For the same reason the mark forgets the earlier value.
func (ss *session) setLimit(ctx context.Context, bytes uint64) error {
	const name = query.SlotLimitSetting
	limit := fmt.Sprintf("%dMB", bytes/megabyte|1)
	if err := ss.sl.DB.MarkSetting(ctx, name, limit); err != nil {
		return err
	}
	if err := ss.conn.ChangeSetting(ctx, name, limit); err != nil {
		return err
	}
	ss.sl.Log.Infof("%s is now %s, by the free space: the most WAL that a replication slot keeps", name, limit)
	ss.slots.Limit = limit
	return ss.sl.DB.MarkSetting(ctx, name, limit)
}

// requestCheckpoint has PostgreSQL remove the WAL that no slot may keep any more, without waiting for that.
func (sl *Manager) requestCheckpoint(ctx context.Context) error {
	conn, err := sl.DB.Connect(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return conn.RequestCheckpoint(ctx)
}
