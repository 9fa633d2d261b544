package explain

import (
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// verdicts fills in which node is promoted and why, or why none is, and the verdict on each node.
func (e *explainer) verdicts(v *View) {
	v.Primary = e.PromotedNode()
	if e.StateErr != nil {
		v.Primary = e.Primary // as PostgreSQL reports it
	}
	for _, n := range e.Nodes {
		v.dead = v.dead ||
			n.Name == v.Primary && e.Live() &&
				slices.Contains([]diagnosis.State{diagnosis.StateSilent, diagnosis.StateCrashed, diagnosis.StateStopped,
					diagnosis.StateStarting}, n.State)
	}
	for _, n := range e.Nodes {
		if v.Asked == "" || v.Asked == n.Name {
			v.Nodes = append(v.Nodes, e.verdict(n, v))
		}
	}
	if v.Primary != "" {
		v.Verdict, v.Since = e.primaryText(v)
		v.headline = v.Verdict
		v.Because = append(v.Because, e.primaryProblems(v.Primary)...)
		return
	}
	v.Because = append(v.Because, e.causes()...)
	v.Verdict = "no node is promoted"
	v.headline = e.unlessUnknown(v.Verdict)
	if first := v.Because[0]; first.Node != "" {
		v.Verdict += ", because of " + first.Node + ": " + first.Text
	} else {
		v.Verdict += ": " + first.Text
	}
	v.Verdict = e.unlessUnknown(v.Verdict)
}

// causesToShow returns the problems of status, and what Because adds to them. The cause of a missing primary comes
// first. If a node was named, the problems of other nodes are left out.
func (e *explainer) causesToShow(v View) []diagnosis.Cause {
	problems := slices.DeleteFunc(cli.CausesAt(diagnosis.LevelError, e.Causes()), func(c diagnosis.Cause) bool {
		return c.Code == diagnosis.NoPrimary || v.Asked != "" && c.About != v.Asked && !c.Covers(diagnosis.NoPrimary)
	})
	var added []diagnosis.Cause
	for _, r := range v.Because {
		if !isTold(problems, r) && (r != noneCanBePromoted || len(problems) == 0) {
			added = append(added, diagnosis.Cause{
				Code: diagnosis.Code(r.Code), Node: r.Node, Found: r.Text, ToDo: r.ToDo,
			})
		}
	}
	return slices.Insert(problems, 1+slices.IndexFunc(problems, func(c diagnosis.Cause) bool {
		return c.Covers(diagnosis.NoPrimary)
	}), added...)
}

var noneCanBePromoted = cli.Remark{
	Text: "no node can be promoted",
	ToDo: "repair the node with the right data: pgsqlms explain --verbose has the reasons",
}

// unlessUnknown returns the verdict, or that it is unknown if Pacemaker has not answered and only PostgreSQL was asked.
func (e *explainer) unlessUnknown(verdict string) string {
	if e.StateErr != nil {
		return "which node is the primary cannot be determined on this node: " + console.FirstLine(e.StateErr)
	}
	return verdict
}

// promotionSkew is how much earlier than Pacemaker's time of a promotion its recorded time may be: the timeout of the
// action.
const promotionSkew = 30 * time.Second

// primaryText returns the sentence about the primary, and the time of its promotion.
func (e *explainer) primaryText(v *View) (string, *time.Time) {
	primary, changes := v.Primary, v.Changes
	text := primary + " is the primary"
	if v.dead {
		text += " (says Pacemaker; its PostgreSQL does not answer)"
	}
	if e.StateErr != nil {
		text += " (says PostgreSQL)"
	}
	at := e.promotedAt(primary)
	if at != nil {
		text += fmt.Sprintf(" since %s (%s ago)", console.Time(*at), console.Duration(e.Taken.Sub(*at)))
	}
	reason := ""
	if p := e.lastPromotionOf(primary); p != nil && (at == nil || p.At.After(at.Add(-promotionSkew))) {
		// not the reason of an earlier promotion
		reason = p.reason
	}
	if len(changes) > 0 && changes[0].To == primary && changes[0].Reason != "" {
		reason = changes[0].reason
	}
	if reason != "" {
		text += ", because: " + reason
	}
	return text, at
}

// promotedAt returns when a primary was promoted, from the CIB or else from the history; nil if neither has it.
func (e *explainer) promotedAt(primary string) *time.Time {
	if op, found := e.CIB.Last(e.Resource.Name, primary, "promote"); found && op.Done && op.Code == 0 {
		return cli.TimeOrNil(op.At)
	}
	if p := e.lastPromotionOf(primary); p != nil && !p.AtMost {
		return p.At
	}
	return nil
}

// lastPromotionOf returns the last promotion of a node; nil if the cluster's history has none. The list is ordered by
// timeline, so after a major upgrade it may end with promotions of the former data.
func (e *explainer) lastPromotionOf(node string) *promotionView {
	for n := range slices.Backward(e.past.Promotions) {
		if p := &e.past.Promotions[n]; p.To == node && p.At != nil && (p.Lineage == nil || *p.Lineage) {
			return p
		}
	}
	return nil
}

// primaryProblems returns what is wrong with the primary, or may take the role away from it.
func (e *explainer) primaryProblems(primary string) []cli.Remark {
	if !e.Live() {
		return remarks(e.FailoverBlockers())
	}
	return append(remarks(e.PromotionBlockers(primary)), remarks(e.Select(func(one diagnosis.Case) bool {
		return one.Code == diagnosis.DrawsPrimary || one.Code == diagnosis.NodeLost && one.About != primary
	}))...)
}

// causes returns why no node is promoted, the most important cause first. Pacemaker does not get to the later ones
// before the earlier ones are fixed.
func (e *explainer) causes() []cli.Remark {
	found := e.FailoverBlockers()
	causes := remarks(found)
	has := func(c diagnosis.Code) bool {
		return slices.ContainsFunc(found, func(one diagnosis.Case) bool { return one.Code == c })
	}
	switch {
	case e.IsStandbySite(): // no election is wanted
		return causes
	case e.NoneMayBePrimary():
		return append(causes, remarks(e.Select(func(one diagnosis.Case) bool {
			return one.Code == diagnosis.NoSuccessor
		}))...)
	case has(diagnosis.RecordOfOtherNodes): // this finding has the remedy; ElectionWaits would repeat it
		return remarks(slices.DeleteFunc(found, func(one diagnosis.Case) bool {
			return one.Code == diagnosis.ElectionWaits
		}))
	case has(diagnosis.NoneWithinLimit), has(diagnosis.ElectionWaits):
		return append(causes, lastResort)
	}
	n := diagnosis.Nominate(e.Diagnosis)
	if n.CatchUp.Node != "" {
		return append(causes, cli.Remark{
			Text: "the promotion " + n.Reason, ToDo: "wait some seconds; then pgsqlms explain",
		})
	}
	if causes = append(causes, e.votesSay(n)...); len(causes) == 0 {
		causes = e.unreportedWait()
	}
	switch {
	case len(causes) > 0:
		return causes
	case slices.ContainsFunc(e.Nodes, func(n diagnosis.Node) bool { return len(e.PromotionBlockers(n.Name)) == 0 }):
		return []cli.Remark{{Text: "no reason is known; a transition may be about to begin",
			ToDo: "crm_resource --wait; then pgsqlms explain"}}
	}
	return []cli.Remark{noneCanBePromoted}
}

// votesSay returns why the votes have no winner, and the last resort if they wait.
func (e *explainer) votesSay(n election.Nomination) (said []cli.Remark) {
	if n.Reason != "" {
		said = append(said, cli.Remark{Text: "the present votes say: " + n.Reason, ToDo: e.votesToDo(n)})
	}
	if len(n.Awaits) > 0 {
		said = append(said, lastResort)
	}
	return said
}

// unreportedWait returns the wait of an election that no agent has reported yet. Like pgsqlms failover it ignores the
// promotion scores, since a score does not end that wait.
func (e *explainer) unreportedWait() []cli.Remark {
	v := diagnosis.Vacancy(e.Diagnosis)
	if v.Record == nil {
		return nil
	}
	if len(v.Votes) == 0 {
		return []cli.Remark{{Text: "the election waits: no node has voted", ToDo: e.NoVoteToDo()}, lastResort}
	}
	if n := election.Nominate(v); len(n.Awaits) > 0 {
		return e.votesSay(n)
	}
	return nil
}

var lastResort = cli.Remark{Text: diagnosis.CanBeForced, ToDo: diagnosis.ForceCommand}

func remarks(found []diagnosis.Case) []cli.Remark {
	said := []cli.Remark{}
	for _, one := range found {
		said = append(said, cli.RemarkOf(one))
	}
	return said
}

// votesToDo returns the remedy for votes that have no winner.
func (e *explainer) votesToDo(n election.Nomination) string {
	if awaited := election.AwaitedNodes(n.Awaits); len(awaited) > 0 && e.HasRecord() {
		return e.BringBack(awaited)
	}
	return "bring back the node that is named; without a record of a primary, give the node with the right data a " +
		"score: attrd_updater -n " +
		shell.Word(crm.ScoreAttribute(e.Resource.Name)) + " -N NODE -U 1"
}

// voteOf returns a node's current vote. A vote with another serial than the record's is from before the last promotion,
// and is ignored.
func (e *explainer) voteOf(node string) (election.Vote, bool) {
	ballots, err := e.Votes.Get()
	if err != nil {
		return election.Vote{}, false
	}
	vote, err := election.ParseBallot(node, ballots[node])
	if err != nil {
		return vote, false
	}
	return vote, e.RecordErr != nil || e.Record.Serial == vote.Serial
}

// verdict returns the verdict on one node.
func (e *explainer) verdict(n diagnosis.Node, all *View) nodeVerdict {
	primary := all.Primary
	v := nodeVerdict{Node: n.Name, Promoted: n.Name == primary, Score: n.Score, Because: []cli.Remark{}}
	if vote, found := e.voteOf(n.Name); found {
		v.Vote = vote.Position.LSN.String() + " on timeline " + vote.Position.Timeline.String()
	}
	if v.Promoted {
		v.Could, v.Verdict = !all.dead, "is the primary"
		if !v.Could {
			v.Verdict += " (says Pacemaker; it does not answer)"
		}
		if n.Timeline != 0 {
			v.Verdict += " on timeline " + n.Timeline.String()
		}
		return v
	}
	if e.StateErr != nil {
		v.Verdict = "whether it could be promoted cannot be determined here: Pacemaker does not answer"
		v.Because = append(v.Because, cli.Remark{
			Text: "PostgreSQL there is in state: " + string(n.State),
			ToDo: "pgsqlms explain " + shell.Word(n.Name) + ", on another node",
		})
		return v
	}
	v.Because = append(v.Because, e.reasons(n.Name)...)
	v.Could = len(v.Because) == 0 && primary != ""
	switch {
	case len(v.Because) > 0:
		v.Verdict = "is not promoted, and cannot be"
	case primary == "":
		v.Verdict = "is not promoted, and nothing known about this node prevents its promotion"
	default:
		v.Verdict = "is not promoted, and could be: " + primary + " is the primary"
	}
	// The score of a node that is never the primary has no effect, and may be left from an election.
	if n.Score != nil && n.Description.MayBePrimary && !slices.ContainsFunc(v.Because, func(r cli.Remark) bool {
		return diagnosis.NamesScore(diagnosis.Code(r.Code))
	}) {
		v.Verdict += "; promotion score " + diagnosis.ScoreText(*n.Score)
	}
	if v.Vote != "" {
		v.Verdict += "; it holds WAL up to " + v.Vote
	}
	return v
}

// reasons returns what prevents a node's promotion.
func (e *explainer) reasons(node string) []cli.Remark {
	said := remarks(e.PromotionBlockers(node))
	for n := range said {
		said[n].Node = "" // the verdict names the node
	}
	return said
}
