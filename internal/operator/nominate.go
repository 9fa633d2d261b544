package operator

import (
	"slices"

	"pgsqlms/internal/election"
	"pgsqlms/internal/survey"
)

// nominate evaluates the current votes. It returns an empty nomination if they have a winner, a node has a promotion score,
// or no node has voted. A winner that has to fetch WAL first is returned as long as no node is promoted.
func nominate(s *survey.Survey) election.Nomination {
	ballots, err := s.Votes.Get()
	if err != nil {
		return election.Nomination{}
	}
	_, off := s.GuardOff()
	v := election.Vacancy{Guard: !off, Setup: election.Setup{SyncMode: election.SyncModeOf(survey.Parameters(s.Resource).Sync), Nodes: s.CIB.DatabaseNodes(s.Resource.Name)}}
	nodes := s.Topology()
	v.Setup.NeverPrimary, v.Setup.Priority = nodes.NeverPrimary(), nodes.Priorities()
	v.Setup.Outsiders = s.Outsiders()
	for _, node := range s.State.Nodes {
		if node.Online && !node.Remote {
			v.Members = append(v.Members, node.Name)
		}
		if vote, err := election.ParseBallot(node.Name, ballots[node.Name]); err == nil {
			v.Votes = append(v.Votes, vote)
		}
	}
	if r, err := election.ParseRecord(s.CIB.Record(s.Resource.Name)); err == nil {
		v.Record = &r
	}
	if len(v.Votes) == 0 {
		return election.Nomination{}
	}
	n := election.Nominate(v)
	fetches := n.CatchUp.Node != "" && !n.CatchUp.Optional && len(s.State.Promoted(s.Resource.Name)) == 0
	if !fetches && (hasCandidate(s) || n.Node != "") {
		return election.Nomination{}
	}
	return n
}

// hasCandidate reports whether a node has the primary's score, or one by which it may be promoted.
func hasCandidate(s *survey.Survey) bool {
	nodes := s.Topology()
	for _, node := range s.State.Nodes {
		if score, found := s.CIB.Score(node.Name, s.Resource.Name); found && (score >= election.ScorePrimary || score >= 0 && nodes.Node(node.Name).MayBePrimary()) {
			return true
		}
	}
	return false
}

// awaitedNodes returns the nodes whose votes an election waits for, sorted.
func awaitedNodes(n election.Nomination) (nodes []string) {
	for _, w := range n.Awaits {
		nodes = append(nodes, w.Of...)
		if w.Primary != "" {
			nodes = append(nodes, w.Primary)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}
