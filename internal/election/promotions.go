package election

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/wal"
)

// Promotion is the record's permanent entry about one promotion. It lets every node report the same history, even one that
// was down.
type Promotion struct {
	Timeline wal.Timeline // the timeline that it began; 0 until the new primary has recorded it
	Time     int64        // when it began, in Unix time; 0 if not recorded
	From     string       // the previous primary; empty if there was none, or it is unknown
	To       string       // the node that was promoted
	Cause    Cause        // why From lost the role; empty if not recorded
	Subject  string       // the operation or constraint that Cause refers to; usually empty
	Command  string       // the command of pgsqlms that has made that constraint; usually empty
	Lost     Loss
	Forced   bool // by a Permit; an older agent drops it

	// GivenUp are the unfinished promotions before it that the lineage does not continue. Lost covers what they have acknowledged.
	GivenUp []GivenUp
}

// GivenUp is a promotion that was begun, and whose node was lost before the record named its timeline.
type GivenUp struct {
	Node string
	At   wal.Position // see Attempt.At; without an LSN if only a stored vote has shown the promotion
}

// Explains reports whether a node whose WAL has left the lineage at this place is on that promotion's timeline.
func (g GivenUp) Explains(node string, left wal.Position) bool {
	return left == g.At || node == g.Node && left.Timeline == g.At.Timeline && left.LSN < g.At.LSN
}

// UnrecordedPromotions returns those that the election of me gives up although the record may lack them, as after a power loss before
// the CIB was saved. They are those of absent nodes for which a standby has stored a vote; a primary that hands over votes for every node.
// They are also those of unnoticed, which the election has allowed for: see Outcome.Unnoticed.
func (r *Record) UnrecordedPromotions(me Vote, votes []Vote, known map[string]StoredSummary, unnoticed []string) (all []GivenUp) {
	if r == nil {
		return nil
	}
	voters := append(NodesOf(votes), me.Node)
	var votedFor CandidateTerms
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

// GaveUpUnrecorded reports whether p has given up such a promotion of a node from a timeline.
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

func parseLoss(s string) (l Loss, ok bool) {
	if s == "" {
		return l, false
	}
	number, sign := s[:len(s)-1], s[len(s)-1]
	l.Settled = sign == '+'
	if number != "?" {
		n, err := strconv.ParseUint(number, 10, 64)
		if err != nil {
			return Loss{}, false
		}
		l.Bytes, l.Known = n, true
	}
	return l, sign == '+' || sign == '-'
}

// maxPastText limits the length of the record's list of promotions, in characters. The list also has at most MaxAncestors entries.
const maxPastText = 1600

// maxGivenUp is how many of the latest promotions that it has given up an entry names.
const maxGivenUp = 4

// text formats the promotion as it is stored in the record.
func (p Promotion) text() string {
	text := fmt.Sprintf("%d:%d:%s:%s:%s:%s:%s", p.Timeline, p.Time, escape(p.From), escape(p.To), escape(string(p.Cause)), escape(p.Subject), p.Lost)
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

// pastText returns the value of the label "past". It holds all promotions, the latest first, because older agents accept
// the label only once.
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

// readPast parses the value of the label "past", and skips entries that it cannot parse: no decision depends on them, and
// they must not make an election fail.
func readPast(s string) (past []Promotion) {
	for _, text := range strings.Split(s, ",") {
		if p, ok := readPromotion(text); ok {
			past = append(past, p)
		}
	}
	return past
}

func readPromotion(s string) (Promotion, bool) {
	parts := strings.Split(s, ":")
	if len(parts) < 7 { // a newer agent may add fields
		return Promotion{}, false
	}
	timeline, err := strconv.ParseUint(parts[0], 10, 32)
	at, err2 := strconv.ParseInt(parts[1], 10, 64)
	names := make([]string, 4)
	for n := range names {
		name, ok := unescape(parts[2+n])
		if !ok {
			return Promotion{}, false
		}
		names[n] = name
	}
	lost, ok := parseLoss(parts[6])
	return Promotion{
		Timeline: wal.Timeline(timeline), Time: at, From: names[0], To: names[1], Cause: Cause(names[2]), Subject: names[3], Lost: lost,
		GivenUp: readGivenUp(parts[7:]), Command: readCommand(parts[7:]), Forced: slices.Contains(parts[7:], forcedField),
	}, ok && err == nil && err2 == nil
}

// forcedField is the further field of an entry that is Forced.
const forcedField = "forced"

// commandField begins the further field of an entry that has its Command.
const commandField = "by-"

func readCommand(fields []string) string {
	for _, field := range fields {
		if text, found := strings.CutPrefix(field, commandField); found && !strings.Contains(field, "@") {
			command, _ := unescape(text)
			return command
		}
	}
	return ""
}

// readGivenUp parses the further fields of an entry, such as n1@6#83889816, and skips those of another form.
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

// pastAfter returns the list of promotions after node has begun the timeline of h. Promotions that were in progress get
// their timelines, and those that began none are dropped.
func (r *Record) pastAfter(node string, h wal.History) (past []Promotion) {
	if len(h.Ancestors) == 0 {
		return nil // the cluster's first timeline, which no promotion began
	}
	if r != nil {
		for _, p := range r.Past {
			switch {
			case p.Timeline != 0:
			case p.To == node && !containsTimeline(past, h.Timeline):
				p.Timeline, p.GivenUp = h.Timeline, slices.Concat(p.GivenUp, r.givenUpBy(node, h))
			default:
				p.Timeline = r.timelineOfPromoted(p.To, h)
			}
			if p.Timeline != 0 && !containsTimeline(past, p.Timeline) {
				past = append(past, p)
			}
		}
	}
	if !containsTimeline(past, h.Timeline) {
		p := Promotion{Timeline: h.Timeline, To: node}
		if r != nil {
			p.From = r.Node
		}
		past = append(past, p)
	}
	slices.SortStableFunc(past, func(a, b Promotion) int { return cmp.Compare(b.Timeline, a.Timeline) })
	return past
}

// givenUpBy returns the unfinished promotions of other nodes that have begun no ancestor of node's timeline, which has the history h.
func (r *Record) givenUpBy(node string, h wal.History) (all []GivenUp) {
	for _, a := range r.Next {
		if other := a.Rule.Primary; other != node && r.timelineOfPromoted(other, h) == 0 {
			all = append(all, GivenUp{Node: other, At: a.At})
		}
	}
	return all
}

func containsTimeline(past []Promotion, t wal.Timeline) bool {
	return slices.ContainsFunc(past, func(p Promotion) bool { return p.Timeline == t })
}

// timelineOfPromoted returns the ancestor timeline of h that an unfinished promotion of the node promoted began, or 0 if there is
// none.
func (r *Record) timelineOfPromoted(promoted string, h wal.History) wal.Timeline {
	for n, parent := range h.Ancestors[:len(h.Ancestors)-1] {
		for _, a := range r.Next {
			if a.Rule.Primary == promoted && parent.Timeline == a.At.Timeline && parent.End <= a.At.LSN {
				return h.Ancestors[n+1].Timeline
			}
		}
	}
	return 0
}

// KeepsFailingBack reports whether node has lost the primary's role by a failure three times in a row, and had taken it from a healthy
// primary in between, as a location constraint has it do. Only its failures then keep it from interrupting the clients once more.
func (r Record) KeepsFailingBack(node string) bool {
	const rounds = 3
	moves := slices.DeleteFunc(slices.Clone(r.Past), func(p Promotion) bool { return p.From == p.To })
	if len(moves) < 2*rounds-1 {
		return false
	}
	for n, p := range moves[:2*rounds-1] {
		failed, tookBack := p.From == node && p.Cause == CauseFailed, p.To == node && (p.Cause == CauseMoved || p.Cause == CauseSwitched)
		if n%2 == 0 && !failed || n%2 == 1 && !tookBack {
			return false
		}
	}
	return true
}

// WithoutPast returns the record without Past, as older agents write it.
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
