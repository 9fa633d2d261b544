package slots

import (
	"context"
	"maps"
	"slices"

	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// The primary does not see a cascading standby, and would keep WAL for it up to max_slot_wal_keep_size, as would all
// other nodes. So that standby publishes its own position, which the primary takes over.

// attrCascade is the private attribute for that. Its value has the form of positions, with the node's own slot alone.
const attrCascade = "cascade"

// cascadeTask publishes the position of a standby that streams from another one, and then runs a task.
func (sl *Manager) cascadeTask(status query.Status, then task) task {
	if status.Route.Upstream == "" || status.Replay == nil {
		return then
	}
	return func(ctx context.Context, ss *session) error {
		// A WAL receiver that is led elsewhere asks for the WAL from the replay position on.
		p := positions{
			timeline: status.Receiver.Timeline, from: map[string]wal.LSN{query.MemberSlot(ss.self): *status.Replay},
		}
		if err := sl.CRM.SetPrivate(ctx, ss.self, sl.Req.Attribute(attrCascade), p.String()); err != nil {
			return err
		}
		return then(ctx, ss)
	}
}

// addCascading adds the published positions on timeline t to those of the standbys that stream from the primary. The
// value of a standby that is gone stays, so one from before the last checkpoint does not bring a lost slot back.
func (ss *session) addCascading(ctx context.Context, t wal.Timeline, streaming map[string]wal.LSN) error {
	if len(streaming) >= len(ss.sl.Scores.Last().Nodes)-1 {
		return nil
	}
	values, err := ss.sl.CRM.PrivateOfAll(ctx, ss.sl.Req.Attribute(attrCascade))
	for _, node := range slices.Sorted(maps.Keys(values)) {
		name := query.MemberSlot(node)
		p, err := parsePositions(values[node], query.IsMemberSlot)
		at, published := p.from[name]
		_, direct := streaming[name]
		stale := ss.slots.ByName[name].Lost && at < ss.slots.Redo
		if err == nil && published && p.timeline == t && node != ss.self && !direct && !stale {
			streaming[name] = at
		}
	}
	return err
}
