package diagnosis

import (
	"slices"

	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/election"
)

// Vacancy returns the input of an election by the current votes. It has none if they could not be read.
func Vacancy(d *Diagnosis) election.Vacancy {
	ballots, err := d.Votes.Get()
	if err != nil {
		return election.Vacancy{}
	}
	_, off := d.GuardOff()
	v := election.Vacancy{Guard: !off, Setup: d.ElectionSetup()}
	for _, node := range d.State.Nodes {
		if node.Online && !node.Remote {
			v.Members = append(v.Members, node.Name)
		}
		if vote, err := election.ParseBallot(node.Name, ballots[node.Name]); err == nil {
			v.Votes = append(v.Votes, vote)
		}
	}
	if r := d.Record; d.RecordErr == nil {
		v.Record = &r
	}
	return v
}

// ElectionSetup returns the configuration that an election needs.
func (d *Diagnosis) ElectionSetup() election.Setup {
	return election.Setup{
		SyncMode: election.SyncModeOf(survey.Parameters(d.Resource).Sync), Nodes: d.CIB.DatabaseNodes(d.Resource.Name),
		NeverPrimary: d.Topology.NeverPrimary(), Priority: d.Topology.Priorities(), Outsiders: d.Outsiders(),
	}
}

// HealthyPriorities returns the priorities by which the agents nominate: a node that has lagged has no advantage.
func (d *Diagnosis) HealthyPriorities() map[string]int {
	return d.Topology.HealthyRanks(promotionScores(d)).Priorities()
}

// MayVoteOffline reports whether an election could get a vote from the files of an instance that is stopped on
// purpose. That takes a probe, which a node does not get after a failure.
func (d *Diagnosis) MayVoteOffline(v *Node) bool {
	return v.member.Online && v.State == StateStopped && d.MeantToStop(v) && !d.hasFailed(v.Name) &&
		!v.Description.OnlyVotes && !d.HasNotJoined(v.Name) && !d.CIB.HasRejoin(d.Resource.Clone, v.Name)
}

// Nominate evaluates the current votes. It returns an empty nomination if they have a winner, a node has a promotion
// score, or no node has voted. A winner that has to fetch WAL first is returned as long as no node is promoted.
func Nominate(d *Diagnosis) election.Nomination {
	v := Vacancy(d)
	if len(v.Votes) == 0 {
		return election.Nomination{}
	}
	n := election.Nominate(v)
	fetches := n.CatchUp.Node != "" && !n.CatchUp.Optional && len(d.State.Promoted(d.Resource.Name)) == 0
	if !fetches && (d.Topology.AnyCandidate(promotionScores(d)) || n.Node != "") {
		return election.Nomination{}
	}
	return n
}

// promotionScores returns the score of each node that has one.
func promotionScores(d *Diagnosis) map[string]int {
	scores := map[string]int{}
	for _, node := range d.State.Nodes {
		if score, found := d.CIB.Score(node.Name, d.Resource.Name); found {
			scores[node.Name] = score
		}
	}
	return scores
}

// WillVote reports whether a standby runs on the node, or Pacemaker is about to start one.
func (d *Diagnosis) WillVote(v *Node) bool {
	return (survey.RunsResources(v.member) || v.member.Pending) && !d.MeantToStop(v) && !d.IsStandbySite() &&
		(v.runs || !d.hasFailed(v.Name))
}

// NoVoteToDo returns the remedy for an election in which no node has voted.
func (d *Diagnosis) NoVoteToDo() string {
	if slices.ContainsFunc(d.Nodes, func(v Node) bool { return v.runs && !v.member.Standby }) {
		return "wait for the next monitor; if the election still waits, " + d.BringBack(nil)
	}
	return d.BringBack(nil)
}
