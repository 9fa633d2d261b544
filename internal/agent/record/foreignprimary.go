package record

import (
	"context"
	"slices"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// All nodes of a cluster may follow a foreign primary, such as one at another site. Then none of them is promoted, not
// even when the foreign primary stops answering: from here, its loss looks like a loss of the link. Each node that
// finds a foreign primary stores that fact, until the record is deleted or the cluster has a primary of its own.
//
// Example: n1, n2 and n3 stream from another site, and the link to that site fails. If they elected n1, both sites
// would accept writes.
//
// The opposite mistake is costly, too. If n3 takes the cluster's own primary for a foreign one, no node is promoted
// when that primary is lost. Most of this file rules that out.

// foreignMonitors is how many consecutive monitors must find a foreign primary. A node that was promoted by hand is
// stopped sooner.
const foreignMonitors = 2

// FollowingForeignPrimary is the change for Store that notes a foreign primary.
func FollowingForeignPrimary(s election.Stored) election.Stored {
	s.FollowsForeignPrimary = s.Record != nil
	return s
}

// IsUnrecorded reports whether timeline t cannot have been begun by a promotion in the record.
func IsUnrecorded(record *election.Record, t wal.Timeline) bool {
	return record != nil && len(record.Next) == 0 && t > record.History.Timeline
}

// ForeignServer returns the server in primary_conninfo, and whether it is a foreign primary or passes on the WAL of
// one. The cluster must have no primary, so any primary is foreign. unrecorded says that this node is on a timeline
// which the record does not explain.
func (rc *Recorder) ForeignServer(ctx context.Context, unrecorded bool) (server remote.Server, foreign bool) {
	server, _ = rc.DB.FirstServer(ctx)
	if server.Primary || !unrecorded || server.Address == "" {
		return server, server.Primary
	}

	// On an unrecorded timeline, any server counts that answers and is not on a member. Example: another site has taken
	// over and begun timeline 6, which n1 receives from a standby there. No primary answers n1, yet its promotion would
	// make a second one.
	members, err := rc.CRM.Members(ctx)
	runsServer := func(node string) bool { return rc.Host.IsOn(ctx, server, node) }
	return server, err == nil && !slices.ContainsFunc(members, runsServer)
}

// detectForeignPrimary notes whether a standby follows a foreign primary. The standby receives timeline t, for which no
// primary of the cluster vouches. If done is false, the next monitor has to check again.
func (rc *Recorder) detectForeignPrimary(
	ctx context.Context, record *election.Record, t wal.Timeline,
) (done bool, err error) {
	cluster, err := rc.CRM.State(ctx)
	if err != nil {
		return false, err
	}

	// The cluster has a primary of its own, which ends an earlier finding.
	if len(cluster.Promoted(rc.Req.Instance)) > 0 {
		rc.State.Update(func(st *State) { st.ForeignSeen = 0 })
		_, err := rc.Store(ctx, func(s election.Stored) election.Stored {
			s.FollowsForeignPrimary = false
			return s
		})
		return true, err
	}

	// A node that the record names may still be a primary, unless Pacemaker runs it as a standby. After a wrong
	// fencing, the candidate may record its promotion and then give up. Pacemaker shows no primary, but the standbys
	// stream from the cluster's own (invariant 5).
	standbys := slices.DeleteFunc(append(record.Successors(), record.Node), func(node string) bool {
		i, _ := cluster.On(rc.Req.Instance, node)
		return i.Role != crm.RoleUnpromoted
	})
	actionIsPending := len(cluster.UnderWay(rc.Req.Instance)) > 0 // it may be a promotion or a demotion
	if record.MayBeServedByNode(t, standbys) || actionIsPending || rc.Stored().FollowsForeignPrimary {
		return rc.Stored().FollowsForeignPrimary, nil
	}
	if mistaken, err := rc.mayBeTakenForStandby(ctx, record, t); mistaken || err != nil {
		return false, err
	}
	server, foreign := rc.ForeignServer(ctx, IsUnrecorded(record, t))
	rc.State.Update(func(st *State) {
		if st.ForeignSeen++; !foreign {
			st.ForeignSeen = 0
		}
	})
	if rc.State.Get().ForeignSeen < foreignMonitors {
		return false, nil
	}
	rc.Log.Infof("this standby follows the server at %s, which the cluster has not promoted: "+
		"no node is promoted without an administrator", server.Address)
	_, err = rc.Store(ctx, FollowingForeignPrimary)
	return err == nil, err
}

// mayBeTakenForStandby reports whether timeline t may come from the record's primary, although Pacemaker shows that
// node as a standby.
//
// Example: a parameter is changed, and Pacemaker reloads n1. It then shows n1 as a standby until the next monitor's
// result, and after an aborted reload until it has promoted n1 again. Meanwhile n3 streams from a primary that
// Pacemaker does not show.
func (rc *Recorder) mayBeTakenForStandby(ctx context.Context, record *election.Record, t wal.Timeline) (bool, error) {
	// An earlier timeline than the record's may come from the record's primary, too: n3 may lag.
	if IsUnrecorded(record, t) {
		return false, nil
	}
	node := record.LastToldToPromote()
	scores, err := rc.CRM.Scores(ctx, rc.Req.Instance, []string{node})
	if err != nil || node == rc.Req.Node() {
		return false, err
	}

	// The primary has its promotion score all the while. If the node is a standby after all, the score has it promoted,
	// and the promotion looks for a foreign primary, too. Without a score its server is asked, because attrd may have
	// lost the score.
	return scores[node] > 0 || rc.Server.IsPrimaryOn(ctx, node), nil
}
