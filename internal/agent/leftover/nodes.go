package leftover

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/system"
)

// forgetInterval is the time between two attempts to have Pacemaker forget a node.
const forgetInterval = 5 * time.Second

// forgetRemovedNodes completes the removal of nodes that Pacemaker still knows: see crm.Cluster.RemovedNodes. After a
// start of the cluster it would fence such a node first, and start nothing if that fails.
//
// Only the primary does this: it has every commit, and its record names the nodes that may have confirmed one. It looks
// once after each change of the CIB, which a removal is, and again until nothing is left.
func (f *Finder) forgetRemovedNodes(ctx context.Context) {
	saved, changed := system.CIBChanged(f.Host, f.State.Get().NodesCIB, cibQuiet)
	if !changed || !f.State.Due(f.Host, forgetInterval, func(st *State) *time.Time { return &st.NodesLookedAt }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, time.Until(f.Req.Deadline)/2)
	defer cancel()
	nodes, err := f.CRM.RemovedNodes(ctx)
	switch {
	case err != nil:
	case len(nodes) == 0:
		f.State.Update(func(st *State) { st.NodesCIB = saved })
	default:
		err = f.forget(ctx, nodes)
	}
	if err != nil {
		f.Log.Infof("a later monitor looks again for removed nodes that Pacemaker still knows: %v", err)
	}
}

// forget waits while any node has yet to be fenced, because Pacemaker does not fence a node that it has forgotten.
func (f *Finder) forget(ctx context.Context, nodes []string) error {
	s, err := f.CRM.State(ctx)
	if err != nil || !s.Settled() {
		return err
	}
	cib, err := f.CRM.CIB(ctx)
	if err != nil {
		return err
	}
	for _, node := range nodes {
		f.Log.Infof("%s was removed from Corosync, and Pacemaker is told to forget it", node)
		err = errors.Join(err, f.CRM.ForgetNode(ctx, cib, node))
	}
	return err
}
