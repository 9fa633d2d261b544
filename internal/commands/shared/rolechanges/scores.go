package rolechanges

import (
	"maps"
	"slices"
	"time"

	"pgsqlms/internal/election"
)

// scoresBefore returns each node's last promotion score before a change's promotion, from this node's journal, or nil
// if the journal has none for that change. from is the node that had the role.
func (s Sources) scoresBefore(c Change, promote Step, from string) (scores map[string]int) {
	until := promote.From
	if promote.Coarse {
		until = until.Add(time.Second)
	}
	for _, e := range s.Journal {
		if len(e.Scores) > 0 && !e.Time.Before(c.From) && e.Time.Before(until) {
			if scores == nil {
				scores = map[string]int{}
			}
			maps.Copy(scores, e.Scores)
		}
	}
	// Pacemaker deletes the score of a lost node before it calls any agent. A primary's score is always the same, so
	// fill it in.
	demoted := slices.ContainsFunc(c.Steps, func(k Step) bool { return k.announcesDemotionOf(from) })
	if _, found := scores[from]; scores != nil && demoted && !found {
		scores[from] = election.ScorePrimary
	}
	return scores
}

// scoresNow returns the current promotion scores of the nodes that have one.
func (s Sources) scoresNow() map[string]int {
	scores := map[string]int{}
	for _, node := range s.CIB.NodeNames {
		if score, found := s.CIB.Score(node, s.Resource.Name); found {
			scores[node] = score
		}
	}
	return scores
}
