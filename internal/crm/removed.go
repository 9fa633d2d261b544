package crm

import (
	"context"
	"errors"
	"os"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/ocf"
)

// A node that pcs has removed can stay in the caches of Pacemaker's controllers: from 2.0.5 to 2.1.6, crm_node --remove
// does not wait until the controller has read its request. The next DC then enters the node into the CIB again
// (populate_cib_nodes in controld_membership.c), as one that is offline.

// knownNode is a cluster node that Pacemaker knows.
type knownNode struct {
	id   int // Corosync's
	name string
}

// nodelist is the nodes of a Corosync cluster. It is empty if they are not known.
type nodelist []ListedNode

// readNodelist returns the nodes in a corosync.conf, if each has an ID. Their names are optional.
func readNodelist(path string) nodelist {
	text, _ := os.ReadFile(path)
	nodes := ListedNodes(string(text))
	if slices.ContainsFunc(nodes, func(n ListedNode) bool { return n.ID == 0 }) {
		return nil
	}
	return nodes
}

// lacks reports whether the list is known, and has neither the node's ID nor its name.
func (l nodelist) lacks(node knownNode) bool {
	return len(l) > 0 && node.id > 0 && !slices.ContainsFunc(l, func(n ListedNode) bool {
		return n.ID == node.id || strings.EqualFold(n.Name, node.name)
	})
}

// IsRemoved reports whether WithoutRemovedNodes has left a node out.
func (c CIB) IsRemoved(node string) bool { return slices.Contains(c.removed, node) }

// knownNodes returns the cluster nodes in the configuration, including those that WithoutRemovedNodes has left out.
func (c CIB) knownNodes() (nodes []knownNode) {
	for id, name := range c.nodeIDs {
		if slices.Contains(c.NodeNames, name) || c.IsRemoved(name) {
			nodes = append(nodes, knownNode{number(id), name})
		}
	}
	return nodes
}

// isMember reports whether the status section has a node as one of Corosync's members. Since Pacemaker 2.1.7 that
// attribute is the time at which it has joined.
func (c CIB) isMember(node string) bool {
	for _, state := range c.root.FindElements("./status/node_state") {
		if in := attr(state, "in_ccm"); attr(state, "uname") == node && (ocf.IsTrue(in) || number(in) > 0) {
			return true
		}
	}
	return false
}

// WithoutRemovedNodes returns the CIB without the names of the nodes that the corosync.conf at path lacks, and that
// have no data.
//
// A node that may have data stays, because the file may be wrong. Example: n4 has joined, and alone confirms a commit.
// A playbook writes the corosync.conf of three nodes again, and n1 and n4 are lost. The election must wait for one of
// them.
func (c CIB) WithoutRemovedNodes(path string) CIB {
	listed, known := readNodelist(path), c.knownNodes()
	unlisted := slices.DeleteFunc(slices.Clone(known), func(n knownNode) bool { return !listed.lacks(n) })
	isMember := func(n knownNode) bool { return c.isMember(n.name) }
	if len(c.Resources) == 0 || len(unlisted) == len(known) || slices.ContainsFunc(unlisted, isMember) {
		return c // without a resource nothing says who has data, and otherwise Corosync does not go by this file
	}
	for _, n := range unlisted {
		mayHaveData := slices.ContainsFunc(c.Resources, func(r Resource) bool {
			return slices.Contains(c.DatabaseNodes(r.Name), n.name)
		})
		if !mayHaveData && !AwaitsReplacement(path, n.name) {
			c.removed = append(slices.Clip(c.removed), n.name)
		}
	}
	c.NodeNames = slices.DeleteFunc(slices.Clone(c.NodeNames), c.IsRemoved)
	return c
}

// withoutRemovedNodes leaves the same nodes out of a state, unless Pacemaker waits for their fencing.
func (c *Cluster) withoutRemovedNodes(ctx context.Context, s State) State {
	if listed := readNodelist(c.corosyncFile); len(listed) == 0 || len(listed) >= s.Members() {
		return s
	}
	cib, _ := c.CIB(ctx) // without it, all nodes count
	s.Nodes = slices.DeleteFunc(s.Nodes, func(n Node) bool {
		return cib.IsRemoved(n.Name) && !n.Online && !n.Unclean
	})
	return s
}

// RemovedNodes returns the sorted names of the nodes that are in the CIB or in the cache of this node's controller,
// although neither corosync.conf nor the running Corosync has them. It leaves out a node with permanent attributes,
// which an administrator has set, and Pacemaker does not bring back.
func (c *Cluster) RemovedNodes(ctx context.Context) (names []string, err error) {
	listed := readNodelist(c.corosyncFile)
	if len(listed) == 0 {
		return nil, nil
	}
	cached, cacheErr := c.cachedNodes(ctx)
	cib, cibErr := c.CIB(ctx)
	if err := errors.Join(cacheErr, cibErr); err != nil {
		return nil, err
	}
	unlisted := slices.DeleteFunc(slices.Concat(cached, cib.knownNodes()), func(n knownNode) bool {
		return !listed.lacks(n) || cib.isMember(n.name) || len(cib.PermanentAttributes(n.name)) > 0
	})
	if len(unlisted) == 0 {
		return nil, nil
	}
	running, err := c.runningNodelist(ctx)
	for _, n := range unlisted {
		if isID := number(n.name) != 0; running.lacks(n) && !isID { // crm_node would take such a name for an ID
			names = append(names, n.name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), err
}

// runningNodelist returns the IDs of the nodes that Corosync has read at its start or its last reload.
func (c *Cluster) runningNodelist(ctx context.Context) (nodes nodelist, err error) {
	out, err := c.run(ctx, "corosync-cmapctl", "nodelist.node.")
	for line := range strings.Lines(out) {
		if fields := strings.Fields(line); len(fields) == 4 && strings.HasSuffix(fields[0], ".nodeid") {
			id, err := strconv.Atoi(fields[3]) // after the key, its type and "="
			if err != nil {
				return nil, err
			}
			nodes = append(nodes, ListedNode{ID: id})
		}
	}
	return nodes, err
}

// ForgetNode removes a node from the CIB, and asks the daemons on all nodes to drop it from their caches. That request
// may be lost.
func (c *Cluster) ForgetNode(ctx context.Context, node string) error {
	_, err := c.run(ctx, "crm_node", "--force", "--remove="+node)
	return err
}
