package syncrep

import "context"

// excluded returns the nodes that the topology keeps out of the list.
//
// Only a standby's monitor may ask Pacemaker for the topology. Clients wait for a primary's change of the list, and the
// primary's monitors read the topology for the scores anyway. An outdated answer costs no commit, because an election
// allows for any list of the cluster's nodes.
func (sy *Keeper) excluded(ctx context.Context) []string {
	nodes := sy.Nodes.Last()
	if sy.Req.Recurring() && !sy.Req.RolePromoted() {
		var err error
		if nodes, err = sy.Nodes.Recent(ctx); err != nil {
			sy.Log.Infof("the list of synchronous standbys goes by what was last known of the nodes: %v", err)
		}
	}
	return nodes.Unsynchronized(sy.Conf.SyncSpec.HasName)
}

// onlyVotes reports whether a node is known to have no data. The node is not listed even if too few others are left: an
// election would wait for its vote.
func (sy *Keeper) onlyVotes(node string) bool { return sy.Nodes.Last().Node(node).OnlyVotes }
