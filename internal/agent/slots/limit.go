package slots

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/blocks"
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
	author, authorErr := ss.author(ctx, query.SlotLimitSetting)
	isAgentsLimit := authorErr == nil && author.Users == ""
	most := r.whole() // a larger limit of the user's counts, as long as the disk has room
	if isAgentsLimit {
		most = r.share()
	}
	if r.keptBy(query.ArchiveSlot) > min(most, r.limit()) {
		if err := ss.sl.KeepGaps(ctx); err != nil {
			return fmt.Errorf("the slot for the archive may have the only copy of some WAL: %w", err)
		}
	}
	dropped, err := ss.tendIdleSlots(ctx, r, most)
	lowered, keepErr := ss.fitKeepSize(ctx, r)
	err = errors.Join(err, authorErr, keepErr)
	switch {
	case !ss.sl.Settings.MayReload():
	case author.HidesUsers():
		ss.sl.Log.Infof("%s is %s in your configuration, and the agent removes its own value", query.SlotLimitSetting,
			author.Users)
		err = errors.Join(err, ss.sl.DB.GiveWay(ctx, query.SlotLimitSetting))
	case isAgentsLimit && r.isLimitOutdated():
		err = errors.Join(err, ss.setLimit(ctx, r.limit()))
	}
	if dropped || lowered || isAgentsLimit && r.kept() > r.limit() {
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

func (ss *session) author(ctx context.Context, name string) (query.Authorship, error) {
	return authorOf(ctx, ss.sl.Conf, ss.conn, name)
}

// authorOf returns who has set a setting. A value of the parameter settings is the user's, even if the agent has
// chosen the same.
func authorOf(ctx context.Context, conf *action.Config, conn system.Conn, name string) (query.Authorship, error) {
	forAll, _ := settings.Parse(conf.Settings) // the keeper of the settings reports an error
	if value, isSet := forAll[name]; isSet {
		return query.Authorship{Users: value}, nil
	}
	return conn.Authorship(ctx, name)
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

func (ss *session) setLimit(ctx context.Context, bytes uint64) error {
	limit, err := ss.setSize(ctx, query.SlotLimitSetting, bytes)
	if limit != "" {
		ss.slots.Limit = limit
	}
	return err
}

// setSize returns the new value once that is in force. It writes an odd number of megabytes. PostgreSQL shows that as
// it is, and a value that the user sets later is unlikely to be the same, and so to pass for the agent's. For the same
// reason the mark forgets the earlier value.
func (ss *session) setSize(ctx context.Context, name string, bytes uint64) (string, error) {
	size := fmt.Sprintf("%dMB", bytes/megabyte|1)
	if err := ss.sl.DB.MarkSetting(ctx, name, size); err != nil {
		return "", err
	}
	if err := ss.conn.ChangeSetting(ctx, name, size); err != nil {
		return "", err
	}
	ss.sl.Log.Infof("%s is now %s, by the free space", name, size)
	return size, ss.sl.DB.MarkSetting(ctx, name, size)
}

// fitKeepSize keeps the wal_keep_size of init within the share, since PostgreSQL keeps that much whatever the limit of
// the slots is (KeepLogSeg in xlog.c). It reports whether it has lowered the setting.
func (ss *session) fitKeepSize(ctx context.Context, r room) (lowered bool, err error) {
	const name = query.KeepSizeSetting
	isOverridden, err := ss.sl.DB.IsMarked(ctx, name)
	if err != nil || !ss.sl.Settings.MayReload() || !isOverridden && r.Keep <= r.share() {
		return false, err
	}
	author, err := ss.author(ctx, name)
	if err != nil {
		return false, err
	}
	isInits := cmp.Or(author.Users, blocks.KeepSize) == blocks.KeepSize &&
		ss.sl.Templates.ValueOf(name) == blocks.KeepSize
	switch {
	case isInits && r.share() < blocks.KeepBytes:
		if isFar(r.Keep, r.share(), r.share()/4) {
			_, err = ss.setSize(ctx, name, r.share())
			lowered = r.Keep > r.share()
		}
	case author.Agents:
		err = ss.sl.DB.GiveWay(ctx, name)
	}
	return lowered, err
}

// withdrawLimits removes the agent's values after the slots were turned off, since nothing has them follow the room any
// more. They stay while the agent has slots.
func (sl *Manager) withdrawLimits(ctx context.Context) error {
	for _, name := range []string{query.KeepSizeSetting, query.SlotLimitSetting} {
		if isMarked, err := sl.DB.IsMarked(ctx, name); err != nil || !isMarked {
			continue
		}
		err := sl.withSession(ctx, func(ctx context.Context, ss *session) error {
			author, err := ss.author(ctx, name)
			hasSlots := len(ss.slots.ByName) > 0 || len(sl.Conf.PermanentSlots) > 0
			if err != nil || hasSlots || !author.Agents || !sl.Settings.MayReload() {
				return err
			}
			sl.Log.Infof("the slots are off, so the agent removes its value of %s", name)
			return sl.DB.GiveWay(ctx, name)
		})
		if err != nil {
			return err
		}
	}
	return nil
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
