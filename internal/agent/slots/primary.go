package slots

import (
	"context"
	"slices"
	"strings"

	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// primaryTask keeps slots for all that stream, and tells the standbys from where each member needs WAL.
func (sl *Manager) primaryTask(status pg.Status) task {
	return func(ctx context.Context, k *slotKeeper) error {
		h, err := sl.server.History(status.Current.Timeline)
		if err != nil {
			return err
		}
		streaming := neededFrom(status.Standbys, sl.scores.Last().Nodes, h.Parent().End)
		k.releaseRows(ctx, func(name string) bool { _, streams := streaming[name]; return !streams })
		if err := k.keep(ctx, streaming); err != nil {
			return err
		}
		if k.has, err = k.conn.MemberSlots(ctx); err != nil {
			return err
		}
		told := slotPlaces{timeline: status.Current.Timeline, from: map[string]wal.LSN{pg.MemberSlot(k.self): k.has.Redo}}
		for name, slot := range k.has.ByName {
			if !slot.Lost && slot.Restart != 0 {
				told.from[name] = slot.Restart
			}
		}
		k.noteInvalidated()
		return sl.publish(ctx, k.self, told)
	}
}

// noteInvalidated is for a slot by which a standby streams although it keeps nothing. No place is told for it, so the standby
// leaves it, and one of the next looks makes it anew.
func (k *slotKeeper) noteInvalidated() {
	var names []string
	for name, slot := range k.has.ByName {
		if slot.Active && slot.Lost {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if len(names) > 0 && !k.sl.state.Get().SlotsCheckSoon {
		k.sl.log.Warnf("a standby streams by a replication slot that was invalidated, and keeps no WAL: %s; it is made anew", strings.Join(names, ", "))
	}
	k.sl.state.Update(func(m *State) { m.SlotsCheckSoon = len(names) > 0 })
}

// neededFrom is how far the members are that stream, by the names of their slots. A standby that has left the timeline which began
// at that place tells of its own WAL.
func neededFrom(standbys []pg.Standby, nodes []string, begin wal.LSN) map[string]wal.LSN {
	places := map[string]wal.LSN{}
	for _, s := range standbys {
		if !slices.Contains(nodes, s.ApplicationName) || s.Flush == nil || !score.Standby(s, begin).Ready {
			continue
		}
		name := pg.MemberSlot(s.ApplicationName)
		if before, two := places[name]; !two || *s.Flush < before {
			places[name] = *s.Flush
		}
	}
	return places
}
