package record

import (
	"context"
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/wal"
)

// All nodes of a cluster may follow a primary at another site. Then none of them is promoted, not even when that primary stops
// answering: from here, its loss looks like a loss of the link. Each node that finds such a primary stores that fact, until the
// record is deleted or the cluster has a primary of its own.

// outsideMonitors is how many consecutive monitors must find such a primary. A node that was promoted by hand is stopped sooner.
const outsideMonitors = 2

// FollowingForeignPrimary is the change for Store that notes a primary outside the cluster.
func FollowingForeignPrimary(s election.Stored) election.Stored {
	s.FollowsForeignPrimary = s.Record != nil
	return s
}

// IsUnrecorded reports whether timeline t cannot have been begun by a promotion in the record.
func IsUnrecorded(record *election.Record, t wal.Timeline) bool {
	return record != nil && len(record.Next) == 0 && t > record.History.Timeline
}

// OutsideServer returns the server in primary_conninfo, and whether it is outside the cluster. The cluster must have no primary,
// so any primary is outside. If this node is on an unrecorded timeline, so is any server that answers and is not on a member,
// such as a standby at another site.
func (rk *Keeper) OutsideServer(ctx context.Context, unrecorded bool) (s remote.Server, outside bool) {
	s, _ = rk.DB.FirstServer(ctx)
	if s.Primary || !unrecorded || s.Address == "" {
		return s, s.Primary
	}
	members, err := rk.CRM.Members(ctx)
	return s, err == nil && !slices.ContainsFunc(members, func(node string) bool { return rk.Host.IsOn(ctx, s, node) })
}

// detectForeignPrimary notes whether a standby follows a primary outside the cluster. It receives timeline t, for which no primary
// of the cluster vouches. If done is false, the next monitor has to check again.
func (rk *Keeper) detectForeignPrimary(ctx context.Context, record *election.Record, t wal.Timeline) (done bool, err error) {
	s, err := rk.CRM.State(ctx)
	if err != nil {
		return false, err
	}
	if len(s.Promoted(rk.Req.Instance)) > 0 {
		rk.State.Update(func(st *State) { st.OutsideSeen = 0 })
		_, err := rk.Store(ctx, func(s election.Stored) election.Stored { s.FollowsForeignPrimary = false; return s })
		return true, err
	}
	standbys := slices.DeleteFunc(append(record.Successors(), record.Node), func(node string) bool {
		i, _ := s.On(rk.Req.Instance, node)
		return i.Role != crm.RoleUnpromoted
	})
	if record.MayBeServedByNode(t, standbys) || len(s.UnderWay(rk.Req.Instance)) > 0 || rk.Stored().FollowsForeignPrimary {
		return rk.Stored().FollowsForeignPrimary, nil
	}
	if mistaken, err := rk.mayBeTakenForStandby(ctx, record, t); mistaken || err != nil {
		return false, err
	}
	server, outside := rk.OutsideServer(ctx, IsUnrecorded(record, t))
	rk.State.Update(func(st *State) {
		if st.OutsideSeen++; !outside {
			st.OutsideSeen = 0
		}
	})
	if rk.State.Get().OutsideSeen < outsideMonitors {
		return false, nil
	}
	rk.Log.Infof("this standby follows the server at %s, which the cluster has not promoted: "+
		"no node is promoted without an administrator", server.Address)
	_, err = rk.Store(ctx, FollowingForeignPrimary)
	return err == nil, err
}

// mayBeTakenForStandby reports whether timeline t may come from the record's primary, although Pacemaker shows that as a standby.
// It does so after each reload until the next monitor's result, and after an aborted one until it has promoted the node again.
// The node has its promotion score all the while. If it is a standby after all, that score has it promoted, and the promotion
// looks for a primary outside the cluster, too. Without a score its server is asked, because attrd may have lost the score.
func (rk *Keeper) mayBeTakenForStandby(ctx context.Context, record *election.Record, t wal.Timeline) (bool, error) {
	if IsUnrecorded(record, t) {
		return false, nil
	}
	node := record.LastToldToPromote()
	scores, err := rk.CRM.Scores(ctx, rk.Req.Instance, []string{node})
	if err != nil || node == rk.Req.Node() {
		return false, err
	}
	return scores[node] > 0 || rk.Server.IsPrimaryOn(ctx, node), nil
}
