package election

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/wal"
)

// Promotion is the record's permanent entry about one promotion. It lets every node report the same history, even a
// node that was down.
type Promotion struct {
	Timeline wal.Timeline // the timeline that it began; 0 until the new primary has recorded it
	Time     int64        // when it began, in Unix time; 0 if not recorded
	From     string       // the previous primary; empty if there was none, or it is unknown
	To       string       // the node that was promoted
	Cause    Cause        // why From lost the role; empty if not recorded
	Subject  string       // the operation or constraint that Cause refers to; usually empty
	Command  string       // the command of pgsqlms that has made that constraint; usually empty
	Lost     Loss
	Forced   bool // by a Permit

	// GivenUp are the earlier, unfinished promotions that the lineage does not continue. Lost also covers the commits
	// that their nodes have acknowledged.
	GivenUp []GivenUp
}

// GivenUp is a promotion that was begun, and whose node was lost before the record named its timeline.
//
// Example: n2 is promoted, and is lost before any standby has followed it. n3 is promoted instead. n2 returns on a
// timeline that the lineage lacks, just like a node that was promoted by hand and may have commits of its own. The
// entry tells the automatic repair that the election of n3 has allowed for the timeline of n2.
type GivenUp struct {
	Node string
	At   wal.Position // see Attempt.At; without an LSN if the record did not show the promotion
}

// Explains reports whether node, whose WAL has left the lineage at the position left, is on the timeline of the
// promotion that was given up.
func (g GivenUp) Explains(node string, left wal.Position) bool {
	// The promoted node may have left slightly before the recorded position, because a promotion drops an incomplete
	// WAL record at the end.
	promotedNodeLeftEarlier := node == g.Node && left.Timeline == g.At.Timeline && left.LSN < g.At.LSN

	// At the very position, node may also be a standby that has followed the promoted node.
	return left == g.At || promotedNodeLeftEarlier
}

// UnrecordedPromotions returns the promotions that the election of me gives up, although the record may lack them.
// known is what the nodes publish. unnoticed are the absent nodes that the election has allowed for without any stored
// vote: see Outcome.Unnoticed. It is not known where these promotions began, so their LSN is 0.
//
// Example: n2 votes for n3, and n3 is promoted. The power fails before the CIB is saved. n1 and n2 return, and elect
// n2. Now only the stored vote of n2 shows that the cluster has promoted n3. Without an entry, the repair would take n3
// for a node that was promoted by hand.
func (r *Record) UnrecordedPromotions(
	me Vote, votes []Vote, known map[string]StoredSummary, unnoticed []string,
) (all []GivenUp) {
	if r == nil {
		return nil
	}
	voters := append(NodesOf(votes), me.Node)
	var votedFor CandidateTerms
	// Only the standbys' votes count. A primary that hands over votes for every running node, so its votes do not show
	// which node was the candidate.
	for _, node := range except(voters, r.Node) {
		votedFor = votedFor.with(known[node].VotedFor)
	}
	for _, node := range union(votedFor.without(voters...).Nodes(), unnoticed) {
		all = append(all, unrecordedPromotion(node, me.Position.Timeline))
	}
	return all
}

func unrecordedPromotion(node string, from wal.Timeline) GivenUp {
	return GivenUp{Node: node, At: wal.Position{Timeline: from}}
}

// GaveUpUnrecorded reports whether p has given up an unrecorded promotion of node from a timeline; see
// UnrecordedPromotions.
func (p Promotion) GaveUpUnrecorded(node string, from wal.Timeline) bool {
	return slices.Contains(p.GivenUp, unrecordedPromotion(node, from))
}

// Cause is why a node was promoted: what happened to the previous primary, or what an administrator asked for.
type Cause string

// The causes. These words are stored in records: new ones may be added, but none may change its meaning.
const (
	CauseFenced    Cause = "fenced"    // the primary's node was fenced
	CauseFailed    Cause = "failed"    // an action of the primary failed, Subject says which
	CauseShutdown  Cause = "shutdown"  // Pacemaker was stopped on the primary's node
	CauseStandby   Cause = "standby"   // the primary's node was put into standby mode
	CauseMoved     Cause = "moved"     // a constraint asked for it, Subject is its id
	CauseNoPrimary Cause = "noprimary" // there was no primary
	CauseRecovered Cause = "recovered" // the primary was recovered where it was
	CauseHandover  Cause = "handover"  // the primary was stopped, for an unrecorded reason
	CauseSwitched  Cause = "switched"  // Pacemaker moved the role, for an unrecorded reason
)

// Loss is how much of the previous primary's WAL the winner of an election lacked.
type Loss struct {
	Bytes   uint64
	Known   bool // false if the amount is unknown
	Settled bool // the winner has every acknowledged commit
}

// String formats the loss as it is stored in the record, as in "0+", "40-", "?+".
func (l Loss) String() string {
	text, sign := "?", "-"
	if l.Known {
		text = strconv.FormatUint(l.Bytes, 10)
	}
	if l.Settled {
		sign = "+"
	}
	return text + sign
}

// parseLoss parses the bytes, or ? if they are unknown, followed by + if the election was settled and by - if not.
func parseLoss(text string) (loss Loss, ok bool) {
	if text == "" {
		return loss, false
	}
	number, sign := text[:len(text)-1], text[len(text)-1]
	loss.Settled = sign == '+'
	if number != "?" {
		n, err := strconv.ParseUint(number, 10, 64)
		if err != nil {
			return Loss{}, false
		}
		loss.Bytes, loss.Known = n, true
	}
	return loss, sign == '+' || sign == '-'
}

// maxPastText limits the length of the record's list of promotions, in characters. The list also has at most
// MaxAncestors entries.
const maxPastText = 1600

// maxGivenUp limits how many promotions an entry names as given up. The latest are kept.
const maxGivenUp = 4

// text formats the promotion as it is stored in the record; readPromotion has an example.
func (p Promotion) text() string {
	text := fmt.Sprintf("%d:%d:%s:%s:%s:%s:%s",
		p.Timeline, p.Time, escape(p.From), escape(p.To), escape(string(p.Cause)), escape(p.Subject), p.Lost)
	for _, g := range p.GivenUp[max(0, len(p.GivenUp)-maxGivenUp):] {
		text += ":" + escape(g.Node) + "@" + g.At.String()
	}
	if p.Forced {
		text += ":" + forcedField
	}
	if p.Command != "" {
		text += ":" + commandField + escape(p.Command)
	}
	return text
}

// pastText returns the value of the label "past". It holds all promotions, the latest first.
func pastText(past []Promotion) string {
	var texts []string
	length := 0
	for _, p := range past {
		text := p.text()
		if length += len(text) + 1; len(texts) == MaxAncestors || length > maxPastText {
			break
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ",")
}

// readPast parses the value of the label "past", and skips entries that it cannot parse: no decision depends on them,
// and they must not make an election fail.
func readPast(s string) (past []Promotion) {
	for text := range strings.SplitSeq(s, ",") {
		if p, ok := readPromotion(text); ok {
			past = append(past, p)
		}
	}
	return past
}

// readPromotion parses one entry, timeline:time:from:to:cause:subject:loss, and its optional further fields. In this
// example, n3 began timeline 8 after n1 was fenced, lacked no WAL, and gave up a promotion of n2 from timeline 6:
//
//	8:1767225600:n1:n3:fenced:%:0+:n2@6#83889816
func readPromotion(text string) (Promotion, bool) {
	parts := strings.Split(text, ":")
	if len(parts) < 7 { // a newer agent may add fields
		return Promotion{}, false
	}
	timeline, timelineErr := strconv.ParseUint(parts[0], 10, 32)
	began, timeErr := strconv.ParseInt(parts[1], 10, 64)
	names := make([]string, 4)
	for n := range names {
		name, ok := unescape(parts[2+n])
		if !ok {
			return Promotion{}, false
		}
		names[n] = name
	}
	lost, ok := parseLoss(parts[6])
	further := parts[7:]
	return Promotion{
		Timeline: wal.Timeline(timeline), Time: began,
		From: names[0], To: names[1], Cause: Cause(names[2]), Subject: names[3], Lost: lost,
		GivenUp: readGivenUp(further), Command: readCommand(further), Forced: slices.Contains(further, forcedField),
	}, ok && timelineErr == nil && timeErr == nil
}

// forcedField is the further field of an entry that is Forced.
const forcedField = "forced"

// commandField begins the further field of an entry that has its Command.
const commandField = "by-"

// readCommand returns the command from a further field such as by-switchover. A field with @ is a promotion that was
// given up, even if the name of its node begins with "by-".
func readCommand(fields []string) string {
	for _, field := range fields {
		if text, found := strings.CutPrefix(field, commandField); found && !strings.Contains(field, "@") {
			command, _ := unescape(text)
			return command
		}
	}
	return ""
}

// readGivenUp parses the further fields of an entry, such as n1@6#83889816, and skips fields of another form.
func readGivenUp(fields []string) (all []GivenUp) {
	for _, field := range fields {
		name, position, _ := strings.Cut(field, "@")
		node, ok := unescape(name)
		if at, err := wal.ParsePosition(position); ok && err == nil {
			all = append(all, GivenUp{Node: node, At: at})
		}
	}
	return all
}

// WithPromotion returns r with p added to Past. The promotion is about to begin, so its timeline is not known yet.
func (r Record) WithPromotion(p Promotion) Record {
	p.Timeline = 0
	r.Past = append([]Promotion{p}, r.Past...)
	return r
}

// pastAfter returns the list of promotions after node has begun the timeline of history. Unfinished promotions get
// their timelines, and are dropped if they began no timeline of history.
//
// Example: n2 is promoted from timeline 4, n3 follows it on timeline 5, and n2 is lost before it has recorded that. n3
// is promoted to timeline 6. The entry of n3 gets timeline 6, and the entry of n2 gets timeline 5. Had n3 left timeline
// 4 itself, the entry of n2 would be dropped, and the entry of n3 would name it as given up.
func (r *Record) pastAfter(node string, history wal.History) (past []Promotion) {
	if len(history.Ancestors) == 0 {
		return nil // the cluster's first timeline, which no promotion began
	}
	if r != nil {
		for _, p := range r.Past {
			switch {
			case p.Timeline != 0:
				// This promotion has ended before.
			case p.To == node && !containsTimeline(past, history.Timeline):
				// This is the latest attempt of node, which has just ended.
				p.Timeline, p.GivenUp = history.Timeline, slices.Concat(p.GivenUp, r.givenUpBy(node, history))
			default:
				p.Timeline = r.timelineOfPromoted(p.To, history)
			}
			if p.Timeline != 0 && !containsTimeline(past, p.Timeline) {
				past = append(past, p)
			}
		}
	}
	// No entry was written before this promotion, as when it was made by hand, or by PAF.
	if !containsTimeline(past, history.Timeline) {
		p := Promotion{Timeline: history.Timeline, To: node}
		if r != nil {
			p.From = r.Node
		}
		past = append(past, p)
	}
	slices.SortStableFunc(past, func(a, b Promotion) int { return cmp.Compare(b.Timeline, a.Timeline) })
	return past
}

// givenUpBy returns the unfinished promotions of other nodes that have begun no ancestor of node's new timeline.
// history is the history of that timeline.
func (r *Record) givenUpBy(node string, history wal.History) (all []GivenUp) {
	for _, attempt := range r.Next {
		if other := attempt.Rule.Primary; other != node && r.timelineOfPromoted(other, history) == 0 {
			all = append(all, GivenUp{Node: other, At: attempt.At})
		}
	}
	return all
}

func containsTimeline(past []Promotion, t wal.Timeline) bool {
	return slices.ContainsFunc(past, func(p Promotion) bool { return p.Timeline == t })
}

// timelineOfPromoted returns the ancestor timeline in history that an unfinished promotion of node began, or 0 if there
// is none.
func (r *Record) timelineOfPromoted(node string, history wal.History) wal.Timeline {
	// The last ancestor is left out: it leads to the timeline of history itself, which the present primary began.
	for n, parent := range history.Ancestors[:len(history.Ancestors)-1] {
		for _, attempt := range r.Next {
			// A new timeline begins where the node's WAL ended, or slightly before.
			leftByAttempt := parent.Timeline == attempt.At.Timeline && parent.End <= attempt.At.LSN
			if attempt.Rule.Primary == node && leftByAttempt {
				return history.Ancestors[n+1].Timeline
			}
		}
	}
	return 0
}

// KeepsFailingBack reports whether node has lost the primary's role by a failure three times in a row, and has taken
// the role back from a healthy primary in between.
//
// Example: a location constraint prefers n1. n1 fails, and n2 takes over. The repair clears the failures of n1, so
// Pacemaker moves the role back, and n1 fails again. Each round interrupts the clients twice. Only the failures of n1
// keep it from another round, so they must then not be cleared.
func (r Record) KeepsFailingBack(node string) bool {
	const rounds = 3
	moves := slices.DeleteFunc(slices.Clone(r.Past), func(p Promotion) bool { return p.From == p.To })
	if len(moves) < 2*rounds-1 {
		return false
	}
	// From the latest move backwards, node must have failed, taken the role back, failed, taken it back, and failed.
	for n, p := range moves[:2*rounds-1] {
		fromHealthyPrimary := p.Cause == CauseMoved || p.Cause == CauseSwitched
		fits := p.From == node && p.Cause == CauseFailed
		if n%2 == 1 {
			fits = p.To == node && fromHealthyPrimary
		}
		if !fits {
			return false
		}
	}
	return true
}

// WithoutPast returns the record without Past, which decides no election.
func (r Record) WithoutPast() Record {
	r.Past = nil
	return r
}

// SetCause adds the cause and the time to the last promotion, since they may be known only afterwards. Values that are
// already set are kept.
func (r *Record) SetCause(why Cause, subject string, at int64) {
	if len(r.Past) == 0 {
		return
	}
	r.Past = slices.Clone(r.Past)
	p := &r.Past[0]
	if p.Cause == "" {
		p.Cause, p.Subject = why, subject
	}
	if p.Time == 0 {
		p.Time = at
	}
}
