package election

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/text/excerpt"
)

// This file puts an outcome into words, for the log, the status and Pacemaker's exit reason. It decides nothing.

// String returns one line that says what was decided and why. What matters most comes first: Pacemaker keeps 128
// characters of an exit reason.
func (o Outcome) String() string {
	var said []string
	switch {
	case o.AlreadyPrimary:
		return o.Winner + " runs as the primary already"
	case len(o.ForeignFollowers) > 0:
		return "a primary outside the cluster has sent WAL to " + list(o.ForeignFollowers) +
			": only an administrator can have a node promoted"
	case o.Winner != "":
		said = append(said, o.winnerText())
		if o.Fetch.Needed() {
			said = append(said, o.Fetch.Subject()+" is fetched in place of a vote")
		} else if o.Settled {
			said = append(said, "every acknowledged commit is there")
		}
		said = append(said, o.loss(), o.unknownLoss())
	case len(o.Awaits) > 0:
		said = append(said, StatusWaits.Text(waits(o.Awaits)), o.closedSources(), o.whyNoWinner())
	case o.Leader == "" && len(o.NeverPrimary) > 0:
		said = append(said, StatusWaits.Text("a node that may be the primary"), o.whyNoWinner())
	case o.Leader == "" && len(o.OtherSystem) > 0:
		said = append(said, StatusWaits.Text("a node with the cluster's data"))
	default:
		said = append(said, "no node can be promoted without an administrator", o.whyNoWinner())
	}

	// Replaced data comes right after the decision: it explains why a node that runs is awaited all the same.
	said = slices.Concat(said[:1], o.replacedData(), said[1:], o.remarks())
	return strings.Join(nonEmpty(said), "; ")
}

// winnerText names the winner and the nodes that it was compared with.
func (o Outcome) winnerText() string {
	if len(o.votes) == 1 {
		return fmt.Sprintf("only %s has voted, with WAL up to %s", o.Winner, positionText(o.Position))
	}
	return fmt.Sprintf("%s holds the most WAL of %s: %s", o.Winner, list(o.votes), positionText(o.Position))
}

// loss says how much WAL is known to exist beyond the winner's, and whether it may contain acknowledged commits.
func (o Outcome) loss() string {
	if o.MayBeLost == 0 {
		return ""
	}
	fate := "may be lost"
	if o.Settled {
		fate = "are dropped: too few nodes had them for a commit to be acknowledged"
	}
	return fmt.Sprintf("%d bytes of later WAL %s", o.MayBeLost, fate)
}

// unknownLoss states that the amount of lost WAL is unknown, if it is. With asynchronous replication that is the usual
// case, and saying nothing would read as "nothing was lost".
func (o Outcome) unknownLoss() string {
	if o.EndUnknownOf == "" {
		return ""
	}
	return fmt.Sprintf("how far %s had written is not known: what it had not sent yet is lost",
		nameText(o.EndUnknownOf))
}

// whyNoWinner explains why nobody wins.
func (o Outcome) whyNoWinner() string {
	var said []string
	for _, w := range o.Awaits {
		switch {
		case w.Doubt != NoDoubt:
			said = append(said, w.doubtText())
		case w.Rule.IsAlone():
			said = append(said, fmt.Sprintf("%s may have acknowledged commits while no standby could confirm them",
				nameText(w.Rule.Primary)))
		case w.Rule.Need > 0:
			voted := haveVoted(o.counted(w.Rule.Of))
			said = append(said, fmt.Sprintf("to confirm a commit, %s, and %s", w.Rule, voted))
		case w.Primary != "" && len(w.Of) == 0 && w.Short == 0:
			said = append(said, fmt.Sprintf("the promotion of %s began, and only its vote can tell how it ended",
				w.Primary))
		}
	}
	said = slices.Compact(said) // two rules may give the same reason
	switch {
	case len(o.Replaying) > 0:
		said = append(said, replayingText(o.Replaying))
	case len(o.Ahead) > 0 && o.Leader != "":
		said = append(said, fmt.Sprintf("%s cannot be promoted, but held more WAL than %s", list(o.Ahead), o.Leader))
	case o.Leader != "":
		said = append(said, fmt.Sprintf("%s has the most WAL, up to %s", o.Leader, positionText(o.Position)))
	case len(o.NeverPrimary) > 0:
		said = append(said,
			list(o.NeverPrimary)+" may not be promoted, because of a constraint or of recovery_min_apply_delay")
	default:
		said = append(said, "no node that voted has the cluster's data")
	}
	return strings.Join(said, "; ")
}

// doubtText says why a vote is awaited that the record does not require.
func (w Wait) doubtText() string {
	switch {
	case w.Doubt == LaterRecord:
		return list(w.Of) + " has stored a later record than the CIB has"
	case w.Doubt == LaterRule && w.Rule.Primary == "": // see awaitSecondVote
		return "the other nodes may have held an election"
	case w.Doubt == LaterRule:
		return nameText(w.Rule.Primary) + " may have acknowledged commits that the voters do not know of"
	case w.Primary == "": // an outsider: see awaitUnrecordedTimeline
		return list(w.Of) + " may have confirmed commits on a timeline that the record lacks"
	}
	return nameText(w.Primary) + " may have begun a timeline that the record lacks"
}

// closedSources names the closed standbys whose WAL the leader lacks, unless a vote is missing anyway.
func (o Outcome) closedSources() string {
	if len(o.Closed) == 0 || slices.ContainsFunc(o.Awaits, func(w Wait) bool { return !subset(o.Closed, w.Of) }) {
		return ""
	}
	return closedSourceStatus + list(o.Closed)
}

// replayingText describes the nodes that may win once they have replayed their WAL.
func replayingText(nodes []string) string {
	if len(nodes) == 1 {
		return list(nodes) + " still replays its WAL, and may hold commits that no other node has"
	}
	return list(nodes) + " still replay their WAL"
}

// counted returns the given nodes, without the nodes whose vote is missing or does not count for the guard.
func (o Outcome) counted(of []string) (nodes []string) {
	for _, n := range of {
		if containsName(o.votes, n) && !containsName(o.Doubted, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// replacedData says whose votes are about other data than the data that has confirmed commits.
func (l LeftOut) replacedData() (said []string) {
	if len(l.OtherSystem) > 0 {
		said = append(said, fmt.Sprintf("the vote of %s does not count: its data has another system identifier",
			list(l.OtherSystem)))
	}
	if len(l.LackWAL) > 0 {
		said = append(said, fmt.Sprintf("the vote of %s does not count: its data was replaced or has lost WAL",
			list(l.LackWAL)))
	}
	return said
}

// remarks says which votes did not count in full, and why.
func (o Outcome) remarks() (said []string) {
	for _, f := range o.Diverged {
		if f.Left.Timeline == 0 {
			said = append(said, fmt.Sprintf("%s is on timeline %d, which is not part of the cluster's history",
				f.Node, f.At.Timeline))
		} else {
			said = append(said, fmt.Sprintf("%s left the cluster's history at %s and cannot be promoted",
				f.Node, positionText(f.Left)))
		}
	}
	if len(o.Stale) > 0 {
		said = append(said, fmt.Sprintf("the vote of %s is from before the last promotion and does not count",
			list(o.Stale)))
	}
	if len(o.Doubted) > 0 {
		said = append(said, fmt.Sprintf(
			"the vote of %s names less WAL than that node had before, and does not count for commits", list(o.Doubted)))
	}
	if o.guarded && len(o.WithoutHistory) > 0 {
		said = append(said, fmt.Sprintf(
			"the vote of %s does not say which timelines it comes from, and counts all the same",
			list(o.WithoutHistory)))
	}
	return append(said, o.Conflict)
}

// AwaitedText names the nodes that the election waits for, as in "n1 or n2".
func (o Outcome) AwaitedText() string { return waits(o.Awaits) }

// waits names who is awaited by all of the waits, without repetitions.
func waits(ws []Wait) string {
	var texts []string
	for _, w := range ws {
		if t := w.String(); t != "" && !slices.Contains(texts, t) {
			texts = append(texts, t)
		}
	}
	return strings.Join(texts, ", and for ")
}

// String names who is awaited, as in "n1 or n2", or "n1, or 2 of n2, n3, n4".
func (w Wait) String() string {
	alone := slices.Clone(w.Of) // the nodes of which any single vote ends the wait
	switch {
	case w.Short > len(w.Of) || w.Short == 0: // only the primary's vote helps
		alone = nil
	case w.Short > 1 && w.Primary != "":
		return fmt.Sprintf("%s, or %s", nameText(w.Primary), several(w))
	case w.Short > 1:
		return several(w)
	}
	if w.Primary != "" {
		alone = append(alone, w.Primary)
	}
	slices.Sort(alone)
	return join(slices.Compact(alone), " or ")
}

// several names the standbys of a wait that needs more than one of their votes.
func several(w Wait) string {
	if w.Short == len(w.Of) {
		return list(w.Of)
	}
	return fmt.Sprintf("%d of %s", w.Short, join(w.Of, ", "))
}

func haveVoted(nodes []string) string {
	switch len(nodes) {
	case 0:
		return "none of these has voted"
	case 1:
		return "only " + nodes[0] + " has voted"
	default:
		return "only " + list(nodes) + " have voted"
	}
}

func list(names []string) string { return join(names, " and ") }

// join formats names as in "n1, n2 and n3", with last before the last one.
func join(names []string, last string) string {
	texts := make([]string, len(names))
	for i, name := range names {
		texts[i] = nameText(name)
	}
	n := len(texts)
	if n < 2 {
		return strings.Join(texts, "")
	}
	return strings.Join(texts[:n-1], ", ") + last + texts[n-1]
}

// nameText returns name, quoted if it has unusual characters: an application_name can be anything.
func nameText(name string) string {
	if name != "" && all(name, isNameByte) {
		return name
	}
	return strconv.QuoteToASCII(excerpt.Of(name))
}

func nonEmpty(texts []string) (kept []string) {
	for _, t := range texts {
		if t != "" {
			kept = append(kept, t)
		}
	}
	return kept
}
