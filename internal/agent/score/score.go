package score

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/election"
)

// Scorer reads and writes the promotion scores of all nodes.
type Scorer struct {
	action.Env
	State  state.Section[State]
	Server *server.View
	Nodes  *peers.TopologyReader
}

// State is what a primary's monitors remember of the promotion scores.
type State struct {
	// The scores as last seen or written, and when they were last read from the cluster.
	Scores      map[string]int `json:"scores,omitempty"`
	Nodes       []string       `json:"nodes,omitempty"`
	Verified    time.Time      `json:"verified,omitzero"`
	ReorderedAt time.Time      `json:"ordered,omitzero"`     // when the order of the standbys last changed
	Priorities  map[string]int `json:"priorities,omitempty"` // by which the last monitor has ordered them

	// The standbys that streamed or caught up at the last monitor. When that changes, a node may have come back without
	// its score.
	Ready []string `json:"ready,omitempty"`

	UpkeepLate bool `json:"upkeepLate,omitempty"` // the last monitor has run out of time for the scores or the record
}

// NoteUpkeep sets State.UpkeepLate.
func (sc *Scorer) NoteUpkeep(late bool) { sc.State.Update(func(s *State) { s.UpkeepLate = late }) }

// Last returns the nodes and scores that the primary's last monitor saw.
func (sc *Scorer) Last() State { return sc.State.Get() }

// HadNoCandidate reports whether the primary's last monitor found no promotable standby.
func (s State) HadNoCandidate(self string) bool {
	return len(s.Scores) > 0 && !AnyPromotableBut(s.Scores, self)
}

// Read returns the scores that attrd has for the given nodes. A node without a score is left out.
func (sc *Scorer) Read(ctx context.Context, nodes []string) (map[string]int, error) {
	scores, err := sc.CRM.Scores(ctx, sc.Req.Instance, nodes)
	if err == nil {
		var found []string
		for _, node := range slices.Sorted(maps.Keys(scores)) {
			found = append(found, node+"="+strconv.Itoa(scores[node]))
		}
		sc.Log.Debugf("read the promotion scores of %s: %s", strings.Join(nodes, ", "), strings.Join(found, " "))
	}
	return scores, err
}

// AnyPromotable reports whether any of the scores allows a promotion.
func AnyPromotable(scores map[string]int) bool {
	for _, score := range scores {
		if score >= 0 {
			return true
		}
	}
	return false
}

// AnyPromotableBut is AnyPromotable without some of the nodes.
func AnyPromotableBut(scores map[string]int, nodes ...string) bool {
	rest := maps.Clone(scores)
	maps.DeleteFunc(rest, func(node string, _ int) bool { return slices.Contains(nodes, node) })
	return AnyPromotable(rest)
}

// Ready reports whether a score is that of a standby which streams, whether or not it may be the primary.
func Ready(score int) bool { return score >= 0 || score == election.ScoreNever }

// DeletePermanent deletes the scores that PAF has left as permanent attributes.
func (sc *Scorer) DeletePermanent(ctx context.Context) error {
	if !sc.CRM.MayHavePermanentScores(ctx, sc.Req.Instance) {
		return nil
	}
	return parallel.Each(sc.State.Get().Nodes, func(node string) error {
		return sc.CRM.DeletePermanentScore(ctx, node, sc.Req.Instance)
	})
}
