package slots

import (
	"context"

	"pgsqlms/internal/pg/query"
)

// keepLimit sets max_slot_wal_keep_size if the user has not, since no slot is made without a limit. The agent's value
// gives way to one that the user writes later.
func (ss *session) keepLimit(ctx context.Context) error {
	const name = query.SlotLimitSetting
	if ss.slots.Limit == "" { // before PostgreSQL 13
		return nil
	}
	author, err := ss.conn.Authorship(ctx, name)
	switch {
	case err != nil:
		return err
	case author.HidesUsers():
		ss.sl.Log.Infof("%s is %s in your configuration, and the agent removes its own value", name, author.Users)
		return ss.sl.DB.GiveWay(ctx, name)
	case author.Users != "" || ss.slots.Bounded():
		return nil
	}
	limit, err := ss.sl.DB.DefaultSlotLimit(ctx, ss.slots.Kept)
	if err == nil {
		err = ss.sl.DB.MarkSetting(ctx, name, limit)
	}
	if err == nil {
		err = ss.conn.ChangeSetting(ctx, name, limit)
	}
	if err == nil {
		ss.sl.Log.Infof("%s was not set, and is now %s: the most WAL that a replication slot keeps", name, limit)
		ss.slots.Limit = limit
	}
	return err
}
