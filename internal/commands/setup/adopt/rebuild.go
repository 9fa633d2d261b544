package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/internal/text/console"
)

// adopt cannot run anything on the other nodes. So it bans them, and has them probed. The probe starts the repair
// process, which runs join. A node that was absent is probed when it returns.

// rebuildWait is how long adopt waits for the clones, which go on without it.
const rebuildWait = 24 * time.Hour

// addRebuilds appends the steps that have these nodes rebuilt, as far as they can run PostgreSQL now.
func (p *planner) addRebuilds(ctx context.Context, all []string) {
	var nodes []string
	for _, node := range all {
		if n, _ := p.State.Node(node); !n.Online || n.Standby {
			p.Next = append(p.Next, "bring "+node+" back, which is then rebuilt automatically")
			continue
		}
		nodes = append(nodes, node)
		p.AddProbe(node, "have "+node+" replace its data by a clone")
	}
	if len(nodes) == 0 {
		return
	}
	w := &rebuildWatch{planner: p, nodes: nodes, seen: p.failedRebuilds(ctx), failures: map[string]int{}}
	p.Steps = append(p.Steps, plan.Step{
		Text:    "wait for streaming on " + console.And(nodes) + "; an interruption does not stop the clones",
		ByHand:  "pgsqlms status",
		Timeout: rebuildWait, Every: 2 * time.Second, Until: w.notRebuilt,
		Do: plan.WithoutProgress(func(context.Context) error { w.active = time.Now(); return nil }),
	})
}

// failedRebuilds returns the last report of each node whose rebuild has failed, now or in an earlier run.
func (p *planner) failedRebuilds(ctx context.Context) map[string]nodereport.Status {
	// the wait ends without it, only later
	values, _ := p.Cluster.PrivateOfAll(ctx, nodereport.StatusAttribute(p.Resource))
	decoded, _ := nodereport.Decode[nodereport.Status](values)
	all := map[string]nodereport.Status{}
	maps.Copy(all, decoded)
	maps.DeleteFunc(all, func(_ string, s nodereport.Status) bool {
		return s.Code != nodereport.RebuildRefused && s.Code != nodereport.RebuildFailed
	})
	return all
}

// rebuildWatch follows the rebuilds of some nodes.
type rebuildWatch struct {
	*planner
	nodes    []string
	active   time.Time                    // when a node was last under repair
	seen     map[string]nodereport.Status // the failure of each node that was counted last, or is older than this run
	failures map[string]int
}

// newFailure returns why a rebuild will not succeed without a person. The agents repeat one that has failed, which
// helps if the primary was only slow, so it takes a refusal or a second failure.
func (w *rebuildWatch) newFailure(ctx context.Context) error {
	now := w.failedRebuilds(ctx)
	for _, node := range w.nodes {
		status, failed := now[node]
		if !failed || status.Time.Equal(w.seen[node].Time) {
			continue
		}
		w.seen[node] = status
		if w.failures[node]++; status.Code == nodereport.RebuildRefused || w.failures[node] > 1 {
			return fmt.Errorf("%s is the primary, but %s is %s", w.Node, node,
				strings.ReplaceAll(status.Text, "on this node", "on "+node))
		}
	}
	return nil
}

// notRebuilt is the condition that the nodes have joined and stream. It also gives up if none has been under repair for
// StartWait.
func (w *rebuildWatch) notRebuilt(ctx context.Context) (missing, fatal error) {
	cib, err := w.Cluster.CIB(ctx)
	if err != nil {
		return err, nil
	}
	for _, node := range w.nodes {
		status := cib.Status(node, w.Resource)
		if election.StatusCodeOf(status) == election.StatusRepair {
			w.active = time.Now()
		}
		if cib.HasJoinBan(w.Primitive.Clone, node) {
			missing = fmt.Errorf("on %s: %s", node, cmp.Or(status, "no repair process runs"))
		} else if missing == nil {
			missing = w.WithStatus(ctx, func(s query.Status) error { return lacksStandby(s, node) })
		}
	}
	if missing == nil || time.Since(w.active) > setup.StartWait {
		return nil, missing
	}
	return missing, w.newFailure(ctx)
}

func lacksStandby(s query.Status, node string) error {
	if !slices.ContainsFunc(s.Standbys, func(s query.Standby) bool { return s.ApplicationName == node }) {
		return errors.New(node + " does not stream from this node")
	}
	return nil
}
