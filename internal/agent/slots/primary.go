package slots

import (
	"context"
	"slices"
	"strings"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// primaryTask keeps a slot for each member that streams, and publishes from where each member needs WAL.
func (sl *Manager) primaryTask(status query.Status) task {
	return func(ctx context.Context, ss *session) error {
		h, err := sl.Server.History(status.Current.Timeline)
		if err != nil {
			return err
		}
		streaming := neededFrom(status.Standbys, sl.Scores.Last().Nodes, h.Parent().End)
		if err := ss.addCascading(ctx, status.Current.Timeline, streaming); err != nil {
			return err
		}
		ss.releaseXmin(ctx, func(name string) bool { _, streams := streaming[name]; return !streams })
		ss.hasConsumers = mayHaveConsumers(sl.Conf, status)
		if err := ss.keep(ctx, streaming); err != nil {
			return err
		}
		if ss.slots, err = ss.conn.MemberSlots(ctx); err != nil {
			return err
		}
		p := positions{
			timeline: status.Current.Timeline, from: map[string]wal.LSN{query.MemberSlot(ss.self): ss.slots.Redo},
		}
		for name, slot := range ss.slots.ByName {
			if !slot.Lost && slot.Restart != 0 {
				p.from[name] = slot.Restart
			}
		}
		soon := ss.warnOfInvalidated() || ss.lacksSlot(streaming)
		sl.State.Update(func(st *State) { st.SlotsCheckSoon = soon })
		return sl.Attributes.Publish(ctx, attribute.Slots, p.String())
	}
}

// lacksSlot reports whether a connected member's slot has to wait for a later check: the member has no position on this
// timeline yet, or it is too far behind for a new slot (see create).
func (ss *session) lacksSlot(streaming map[string]wal.LSN) bool {
	for name := range streaming {
		if _, exists := ss.slots.ByName[name]; !exists && ss.slots.Bounded() {
			return true
		}
	}
	last := ss.sl.Scores.Last()
	return slices.ContainsFunc(last.Ready, func(node string) bool {
		_, known := streaming[query.MemberSlot(node)]
		return !known && slices.Contains(last.Nodes, node)
	})
}

// warnOfInvalidated warns about invalidated slots that are in use, and reports whether there is one. No position is
// published for such a slot, so its standby stops using it, and a later check recreates it.
//
// PostgreSQL 16 and 17 let a standby stream through an invalidated slot, which keeps no WAL. Ending the walsender
// instead could hold up commits.
func (ss *session) warnOfInvalidated() bool {
	var names []string
	for name, slot := range ss.slots.ByName {
		if slot.Active && slot.Lost {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	if len(names) > 0 && !ss.sl.State.Get().SlotsCheckSoon {
		ss.sl.Log.Warnf(
			"a standby streams by a replication slot that was invalidated, and keeps no WAL: %s; it is re-created",
			strings.Join(names, ", "))
	}
	return len(names) > 0
}

// neededFrom returns the flush positions of the members that stream, by slot name. begin is where the primary's
// timeline began. A standby that has not followed it there reports positions in its own WAL, and is left out.
func neededFrom(standbys []query.Standby, nodes []string, begin wal.LSN) map[string]wal.LSN {
	lsns := map[string]wal.LSN{}
	for _, s := range standbys {
		if !slices.Contains(nodes, s.ApplicationName) || s.Flush == nil || !score.Standby(s, begin).Ready {
			continue
		}
		name := query.MemberSlot(s.ApplicationName)
		if before, found := lsns[name]; !found || *s.Flush < before {
			lsns[name] = *s.Flush
		}
	}
	return lsns
}
