package syncrep

import "context"

// excluded returns the nodes that the topology keeps out of the list.
//
// Only a standby's monitor may ask Pacemaker for the topology. Clients wait for a primary's change of the list, and the
// primary's monitors read the topology for the scores anyway. An outdated answer costs no commit, because an election
// allows for any list of the cluster's nodes.
func (c *Changer) excluded(ctx context.Context) []string {
	nodes := c.Nodes.Last()
	if c.Req.Recurring() && !c.Req.RolePromoted() {
		var err error
		if nodes, err = c.Nodes.Recent(ctx); err != nil {
			c.Log.Infof("the list of synchronous standbys goes by what was last known of the nodes: %v", err)
		}
	}
	return nodes.Unsynchronized(c.Conf.SyncSpec.HasName)
}

// onlyVotes reports whether a node is known to have no data. The node is not listed even if too few others are left: an
// election would wait for its vote.
func (c *Changer) onlyVotes(node string) bool { return c.Nodes.Last().Node(node).OnlyVotes }
