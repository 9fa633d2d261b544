package record

import (
	"context"
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// All nodes of a cluster may follow a primary at another site. None of them is promoted then, and none when that primary no longer
// answers: from here its loss looks like that of the link. Each node that finds such a primary stores that, until the record is
// deleted or the cluster has a primary of its own.

// outsideLooks is how many monitors in a row must find it. A node that was promoted by hand is stopped before.
const outsideLooks = 2

func FollowingOutside(s election.Stored) election.Stored {
	s.FollowsOutside = s.Record != nil
	return s
}

// IsUnrecorded says that no promotion in the record can have begun a timeline.
func IsUnrecorded(record *election.Record, t wal.Timeline) bool {
	return record != nil && len(record.Next) == 0 && t > record.History.Timeline
}

// OutsideServer asks where primary_conninfo leads, while the cluster has no primary. A primary there is outside the cluster. Where this
// node is on a timeline that the record lacks, so is any server that answers and is no node: another site's standby, for instance.
func (rec *Keeper) OutsideServer(ctx context.Context, unrecorded bool) (s pg.Server, outside bool) {
	s, _ = rec.db.FirstServer(ctx)
	if s.Primary || !unrecorded || s.Address == "" {
		return s, s.Primary
	}
	members, err := rec.crm.Members(ctx)
	return s, err == nil && !slices.ContainsFunc(members, func(node string) bool { return rec.host.IsOn(ctx, s, node) })
}

// lookForOutsider is for a standby that receives timeline t, of which no primary of the cluster has told. done is false where the
// next monitor is to look again.
func (rec *Keeper) lookForOutsider(ctx context.Context, record *election.Record, t wal.Timeline) (done bool, err error) {
	s, err := rec.crm.State(ctx)
	if err != nil {
		return false, err
	}
	if len(s.Promoted(rec.req.Instance)) > 0 {
		rec.state.Update(func(m *State) { m.OutsideSeen = 0 })
		_, err := rec.Store(ctx, func(s election.Stored) election.Stored { s.FollowsOutside = false; return s })
		return true, err
	}
	last, _ := s.On(rec.req.Instance, record.LastToldToPromote())
	ours := last.Role != crm.RoleUnpromoted && (t <= record.History.Timeline || len(record.Next) > 0) // it may have outlived its fencing
	if ours || len(s.UnderWay(rec.req.Instance)) > 0 || rec.Stored().FollowsOutside {
		return rec.Stored().FollowsOutside, nil
	}
	server, outside := rec.OutsideServer(ctx, IsUnrecorded(record, t))
	rec.state.Update(func(m *State) {
		if m.OutsideSeen++; !outside {
			m.OutsideSeen = 0
		}
	})
	if rec.state.Get().OutsideSeen < outsideLooks {
		return false, nil
	}
	rec.log.Infof("this standby follows the server at %s, which the cluster has not promoted: no node is promoted without an administrator", server.Address)
	_, err = rec.Store(ctx, FollowingOutside)
	return err == nil, err
}
