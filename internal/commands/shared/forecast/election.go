package forecast

import (
	"cmp"
	"errors"
	"slices"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/text/console"
)

// safety returns what becomes of the acknowledged commits if the primary is among the lost nodes.
func (f *forecaster) safety() Safety {
	_, unguarded := f.d.GuardOff()
	holders := f.d.Outsiders()
	for _, n := range f.left {
		holders = append(holders, n.Name)
	}
	const setting = "synchronous_commit"
	answer, asked := f.d.Configurations[f.d.Primary]
	configuration, err := answer.Get()
	if unread := setting + " of " + f.d.Primary + " is taken to be on"; errors.Is(err, settings.ErrHidden) {
		f.Notes = append(f.Notes, unread+", because the role of the standbys may not read the settings")
	} else if asked && err != nil {
		f.Unknown = append(f.Unknown, unread+", because the settings could not be read: "+console.FirstLine(err))
	}
	switch caution := settings.Caution(setting, cmp.Or(f.d.Record.Lowered, configuration.Settings[setting].Value)); {
	case !f.d.CIB.Fencing():
		f.Notes = append(f.Notes, "fencing is off: if "+f.d.Primary+" is only cut off, there are two primaries")
		return AtRisk
	case unguarded || !f.d.Record.Synchronous():
		return AtRisk
	case caution != "":
		f.Notes = append(f.Notes, caution)
		return AtRisk
	case f.d.Record.SettledBy(holders):
		return Safe
	}
	return OnLostNodes
}

// elect holds the election of the nodes that are left.
func (f *forecaster) elect() {
	if f.d.HasRecord() && f.d.RecordErr != nil {
		f.Outcome, f.Reason = NoFailover, f.d.RecordErr.Error()
		return
	}
	v := f.vacancy()
	if !slices.ContainsFunc(v.Votes, func(vote election.Vote) bool { return !vote.Offline }) {
		f.Outcome, f.Reason = NoFailover, "no standby runs on the other nodes"
		return
	}
	switch n := election.Nominate(v); {
	case f.lagsTooFar(n):
		f.Outcome, f.Reason = NoFailover, n.Node+" has the most WAL, and lags by more than maxlag"
	case n.Node != "":
		f.Outcome, f.Primary, f.Candidates = Failover, n.Node, f.candidates(v, n.Node)
		f.notePassedOver()
		if n.Outcome.Fetch.Needed() {
			f.Notes = append(f.Notes, "the promotion needs "+n.Outcome.Fetch.Subject()+", from restore_command")
		}
	case len(n.Awaits) > 0:
		f.Outcome, f.Awaited, f.Reason = ElectionWaits, election.AwaitedNodes(n.Awaits), n.Outcome.AwaitedText()
	default:
		f.Outcome, f.Reason = NoFailover, "none of the other nodes may be promoted; pgsqlms explain --verbose says why"
	}
}

// notePassedOver names the standbys that their flaws keep from being candidates. One of them is promoted after all if
// it has more WAL than the others, and they fail to fetch that.
func (f *forecaster) notePassedOver() {
	for _, n := range f.left {
		flaws := n.Description.Flaws
		if len(flaws) > 0 && n.Follows() && n.Description.MayBePrimary && !slices.Contains(f.Candidates, n.Name) {
			f.Notes = append(f.Notes, n.Name+" has "+console.And(flaws)+": it is promoted only if "+f.Primary+
				" cannot get all WAL in time")
		}
	}
}

// lagsTooFar reports whether its score would keep the nominee from being promoted.
func (f *forecaster) lagsTooFar(n election.Nomination) bool {
	score, _ := f.d.CIB.Score(n.Node, f.d.Resource.Name)
	return n.MayLackWAL(&f.d.Record, score, survey.Parameters(f.d.Resource).MaxLag)
}

// candidates returns the winner, and the nodes that would win if one of the standbys had got further than the others.
func (f *forecaster) candidates(v election.Vacancy, winner string) []string {
	all, votes := []string{winner}, v.Votes
	furthest := slices.MaxFunc(votes, func(a, b election.Vote) int { return a.Position.Compare(b.Position) })
	for i := range votes {
		v.Votes = slices.Clone(votes)
		v.Votes[i].Position, v.Votes[i].History = furthest.Position, furthest.History
		v.Votes[i].Position.LSN++
		if n := election.Nominate(v); n.Node != "" && !slices.Contains(all, n.Node) && !f.lagsTooFar(n) {
			all = append(all, n.Node)
		}
	}
	return all
}

// vacancy returns the input of that election. The standby with the best promotion score votes first and so wins a tie,
// because Pacemaker would choose it.
func (f *forecaster) vacancy() election.Vacancy {
	record := f.d.Record
	if !f.d.HasRecord() {
		f.Unknown = append(f.Unknown, "the cluster has no promotion record yet")
		record = election.Record{Node: f.d.Primary, History: wal.History{Timeline: 1}}
	}
	if err := f.d.Stored.Failure(); err != nil {
		f.Unknown = append(f.Unknown, "the standbys are taken to know the promotion record: "+console.FirstLine(err))
	}
	_, unguarded := f.d.GuardOff()
	v := election.Vacancy{Record: &record, Guard: !unguarded, Setup: f.d.ElectionSetup()}
	v.Setup.Priority = f.d.HealthyPriorities()
	byScore := func(a, b *diagnosis.Node) int { return cmp.Compare(b.ScoreOrNegative(), a.ScoreOrNegative()) }
	for _, n := range slices.SortedStableFunc(slices.Values(f.left), byScore) {
		if runs := n.Role == diagnosis.RoleStandby && !n.IsDiverged(); runs || f.d.MayVoteOffline(n) {
			v.Members, v.Votes = append(v.Members, n.Name), append(v.Votes, f.voteOf(n, &record, runs))
		}
		if slices.ContainsFunc(f.d.PromotionBlockers(n.Name), isLasting) {
			v.Setup.NeverPrimary = append(v.Setup.NeverPrimary, n.Name)
		}
	}
	return v
}

// isLasting reports whether an obstacle to a node's promotion outlasts the primary. A low promotion score does not: if
// no node has a better one, the votes decide.
func isLasting(one diagnosis.Case) bool { return !diagnosis.NamesScore(one.Code) }

// voteOf returns the vote that a node would give. A stopped instance is taken to have none of the primary's WAL.
func (f *forecaster) voteOf(n *diagnosis.Node, record *election.Record, runs bool) election.Vote {
	vote := election.Vote{
		Node: n.Name, Serial: record.Serial, System: record.System, Offline: !runs, History: record.History,
		Position: wal.Position{Timeline: record.History.Timeline, LSN: record.History.Parent().End},
	}
	if earlier, found := record.History.Until(n.Timeline); runs && found {
		vote.History, vote.Position = earlier, wal.Position{Timeline: n.Timeline, LSN: n.End}
	} else if runs {
		vote.Position.LSN = max(vote.Position.LSN, n.End)
	}
	summary := election.StoredSummary{Version: record.Version(), RecordIsCurrent: true} // vacancy notes that assumption
	if stored, err := f.d.Stored.Get(); err == nil {
		summary = stored[n.Name]
	}
	summary.RecordIsCurrent = summary.RecordIsCurrent && runs
	vote.StoredSummary = &summary
	return vote
}
