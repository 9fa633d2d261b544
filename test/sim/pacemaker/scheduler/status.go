package scheduler

// NodeStatus is how the scheduler sees a node. crm_mon shows the same.
type NodeStatus struct {
	*Node
	Online    bool
	Unclean   bool         // it has to be fenced
	Pending   bool         // it is a member for Corosync, but has not joined
	Resources [2]Condition // by Resource
}

// Status returns the nodes as the scheduler sees them, in the order of the input.
func Status(in *Input) []*NodeStatus {
	nodes := make([]*NodeStatus, len(in.Nodes))
	for i := range in.Nodes {
		n := &NodeStatus{Node: &in.Nodes[i]}
		n.readMembership()
		for r := range n.Resources {
			c := conditionOf(&n.History[r], !in.Maintenance)
			if !n.Online {
				c.monitors, c.Failures = nil, nil
			}
			n.Unclean = n.Unclean || c.Active() && !n.Online && !in.Maintenance // process_rsc_state
			if n.Unclean {
				c.Failed = false
			}
			n.Unclean = n.Unclean || c.stopFailed
			n.Resources[r] = c
		}
		nodes[i] = n
	}
	return nodes
}

// readMembership follows determine_online_status_fencing.
func (n *NodeStatus) readMembership() {
	switch {
	case n.Shutdown:
		n.Online = n.Controller
	case !n.Seen:
		n.Unclean = true // startup-fencing
	case !n.ExpectedUp:
		n.Online, n.Pending = n.InCluster, n.InCluster || n.Controller
	default:
		n.Online, n.Unclean = n.InCluster, !n.InCluster || !n.Controller
		n.Pending = !n.Unclean && !n.Joined
	}
}

// available reports whether resources can be placed on the node (pcmk__node_available).
func (n *NodeStatus) available() bool {
	return n.Online && !n.Shutdown && !n.Unclean && !n.Standby && !n.Pending
}

// reachable reports whether actions can be run on the node.
func (n *NodeStatus) reachable() bool { return n.Online && !n.Pending }

// hasAddress reports whether the virtual IP is taken to run on the node.
func (n *NodeStatus) hasAddress() bool { return n.Resources[Address].Active() }
