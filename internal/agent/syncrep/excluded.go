package syncrep

import "context"

// excluded returns the nodes that the topology keeps out of the list. Only a monitor may ask Pacemaker, since clients wait for the
// other actions. An outdated answer costs no commit: an election allows for any list of the cluster's nodes.
func (sy *Keeper) excluded(ctx context.Context) []string {
	t := sy.nodes.Last()
	if sy.req.Recurring() {
		var err error
		if t, err = sy.nodes.Recent(ctx); err != nil {
			sy.log.Infof("the list of synchronous standbys goes by what was last known of the nodes: %v", err)
		}
	}
	return t.Unsynchronized(sy.conf.SyncSpec.HasName)
}
