package score

import (
	"context"
	"maps"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
)

// Keeper reads and writes the scores of all nodes.
type Keeper struct {
	req    *action.Request
	conf   *config.Config
	log    *ocf.Logger
	crm    Cluster
	host   Host
	state  state.Section[State]
	server *server.Server
}

// New returns the Keeper of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, host Host, state state.Section[State],
	server *server.Server,
) *Keeper {
	return &Keeper{req: req, conf: conf, log: log, crm: crm, host: host, state: state, server: server}
}

// State is what a primary's monitors remember of the promotion scores.
type State struct {
	// The scores as last seen or written, and when they were last read from the cluster.
	Scores      map[string]int `json:"scores,omitempty"`
	Nodes       []string       `json:"nodes,omitempty"`
	Verified    time.Time      `json:"verified,omitzero"`
	ReorderedAt time.Time      `json:"ordered,omitzero"` // when the standbys' order among themselves was last changed

	// Who could be promoted at the last monitor: when that changes, a node may have been
	// lost and come back without its score.
	Ready []string `json:"ready,omitempty"`
}

// Last returns the nodes and scores that the primary's last monitor has seen.
func (k *Keeper) Last() State { return k.state.Get() }

// HadNoCandidate says that the primary's last monitor found no standby that could be promoted.
func (s State) HadNoCandidate(self string) bool {
	return len(s.Scores) > 0 && !anyOtherPromotable(s.Scores, self)
}

// Read are the scores of those nodes that have one.
func (k *Keeper) Read(ctx context.Context, nodes []string) (map[string]int, error) {
	return k.crm.Scores(ctx, k.req.Instance, nodes)
}

func AnyPromotable(scores map[string]int) bool {
	for _, score := range scores {
		if score >= 0 {
			return true
		}
	}
	return false
}

// anyOtherPromotable says whether another node than this one could be promoted.
func anyOtherPromotable(scores map[string]int, self string) bool {
	others := maps.Clone(scores)
	delete(others, self)
	return AnyPromotable(others)
}

// Await waits until a score stands in the CIB: by then Pacemaker's coordinator has
// heard of it, or is about to. Should it fire the promotion all the same, that is refused.
func (k *Keeper) Await(ctx context.Context, node string, score int) error {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	return timing.Poll(ctx, timing.AttrdPollInterval, func() (bool, error) {
		stored, ok, err := k.crm.StoredScore(ctx, node, k.req.Instance)
		return ok && stored == score, err
	})
}

// write writes those that differ, side by side: Pacemaker then sees them as few
// changes.
func (k *Keeper) write(ctx context.Context, have, want map[string]int) error {
	var differ []string
	for node, score := range want {
		if old, ok := have[node]; !ok || old != score {
			differ = append(differ, node)
		}
	}
	return parallel.Each(differ, func(node string) error {
		k.log.Infof("promotion score of %s: %d", node, want[node])
		err := k.crm.SetScore(ctx, node, k.req.Instance, want[node])
		failpoint.Hit("monitor-score")
		if have == nil {
			failpoint.Hit("notify-score") // of two that are written together
		}
		return err
	})
}

// DeletePermanent deletes the scores that PAF has left as permanent attributes.
func (k *Keeper) DeletePermanent(ctx context.Context) error {
	if !k.crm.MayHavePermanentScores(ctx, k.req.Instance) {
		return nil
	}
	return parallel.Each(k.state.Get().Nodes, func(node string) error { return k.crm.DeletePermanentScore(ctx, node, k.req.Instance) })
}
