package agent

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

func followingOutside(s election.Stored) election.Stored {
	s.FollowsOutside = s.Record != nil
	return s
}

// isUnrecorded says that no promotion in the record can have begun a timeline.
func isUnrecorded(record *election.Record, t wal.Timeline) bool {
	return record != nil && len(record.Next) == 0 && t > record.History.Timeline
}

// outsideServer asks where primary_conninfo leads, while the cluster has no primary. A primary there is outside the cluster. Where this
// node is on a timeline that the record lacks, so is any server that answers and is no node: another site's standby, for instance.
func (rec *recordKeeper) outsideServer(ctx context.Context, unrecorded bool) (s pg.Server, outside bool) {
	s, _ = rec.db.FirstServer(ctx)
	if s.Primary || !unrecorded || s.Address == "" {
		return s, s.Primary
	}
	members, err := rec.crm.Members(ctx)
	return s, err == nil && !slices.ContainsFunc(members, func(node string) bool { return rec.host.IsOn(ctx, s, node) })
}

// lookForOutsider is for a standby that receives timeline t, of which no primary of the cluster has told. done is false where the
// next monitor is to look again.
func (rec *recordKeeper) lookForOutsider(ctx context.Context, record *election.Record, t wal.Timeline) (done bool, err error) {
	s, err := rec.crm.State(ctx)
	if err != nil {
		return false, err
	}
	if len(s.Promoted(rec.req.Instance)) > 0 {
		rec.state.update(func(m *recordState) { m.OutsideSeen = 0 })
		_, err := rec.store(ctx, func(s election.Stored) election.Stored { s.FollowsOutside = false; return s })
		return true, err
	}
	last, _ := s.On(rec.req.Instance, record.Successor())
	ours := last.Role != crm.RoleUnpromoted && (t <= record.History.Timeline || len(record.Next) > 0) // it may have outlived its fencing
	if ours || len(s.UnderWay(rec.req.Instance)) > 0 || rec.stored().FollowsOutside {
		return rec.stored().FollowsOutside, nil
	}
	server, outside := rec.outsideServer(ctx, isUnrecorded(record, t))
	rec.state.update(func(m *recordState) {
		if m.OutsideSeen++; !outside {
			m.OutsideSeen = 0
		}
	})
	if rec.state.get().OutsideSeen < outsideLooks {
		return false, nil
	}
	rec.log.Infof("this standby follows the server at %s, which the cluster has not promoted: no node is promoted without an administrator", server.Address)
	_, err = rec.store(ctx, followingOutside)
	return err == nil, err
}

// refuseLivePrimary is for the winner of an election that cannot tell by its halted WAL receiver alone whether a primary sends to
// it: the last one is a standby again, or there is no record, or the record lacks the winner's timeline.
func (vt *electionVoter) refuseLivePrimary(ctx context.Context, me election.Vote, votes []election.Vote, last *election.Record, status pg.Status) error {
	t, back := vt.req.transition(), isBack(last, me, votes)
	unrecorded := isUnrecorded(last, me.Position.Timeline)
	wait := silentPrimaryTimeout // as a rule nothing is there, and clients wait
	switch {
	case t.Kind == election.Switchover:
		return nil
	case unrecorded && t.OldPrimary == "": // the way to another site may be long
		wait = 2 * attrdTimeout
	case unrecorded, back && status.Streams():
		wait = standbyQueryTimeout
	case t.OldPrimary != "" || !back && last != nil:
		return nil
	}
	asking, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	server, outside := vt.records.outsideServer(asking, unrecorded && t.OldPrimary == "")
	if !outside {
		return nil
	}
	if !slices.ContainsFunc(votes, func(v election.Vote) bool { return v.Reigns }) { // no node of the cluster says that it is this one
		if _, err := vt.records.store(ctx, followingOutside); err != nil {
			vt.log.Warnf("a node may be promoted when the primary at %s no longer answers: %v", server.Address, err)
		}
	}
	return vt.giveUp(ctx, reasonLivePrimary.With(server.Address))
}
