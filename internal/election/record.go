package election

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/wal"
)

// MaxAncestors is how many of a timeline's latest ancestors a record or a ballot names. The limit keeps the value short. A
// node that has missed more promotions than that cannot be told from a diverged one, and must be rebuilt.
const MaxAncestors = 16

// Record is the cluster's own account of its WAL: which timeline is the cluster's, which node began it, and which standbys
// must confirm its commits. It is stored as one cluster property, and every election checks the votes against it.
//
// A promotion writes it twice. Promoting is written before the server is told to promote, so that a timeline which was
// begun, and perhaps written to, is known to be the cluster's even if its node is never seen again. Promoted is written
// once the timeline is known.
type Record struct {
	Serial  uint64      // counts the writes that begin or end a promotion; each vote quotes it
	Node    string      // the node that was promoted, and began the timeline
	History wal.History // the history of that timeline, with at most MaxAncestors

	// System is the system identifier of the cluster's data. An older agent drops it, and the next newer primary adds it again.
	System string

	// Majority is the number of nodes if no primary goes on alone unless at least half of them know, and otherwise zero; see
	// Uninformed. An older agent drops it.
	Majority uint64

	// Revision counts the changes of the rules under one serial. With a list that the agent manages it is set from the
	// start.
	Revision uint64

	// Sync are the rules under which commits may have been acknowledged: the current one, then older ones, the newest
	// first. An older rule stays as long as a commit that it acknowledged may be on none of the current rule's standbys.
	// An election must satisfy all of them.
	Sync []Rule

	// Next are the promotions that were begun since and not seen to end, in the order in which they began. Their rules
	// count as well.
	Next []Attempt

	// Reserved is the timeline that the last promotion which skipped numbers set out to begin, as long as History has not
	// reached it; otherwise zero. See Skipping.
	Reserved wal.Timeline

	// AloneSince is the Unix time since which the primary has acknowledged commits alone; see AloneRule. No decision
	// depends on it.
	AloneSince uint64

	// Past are the latest promotions, the latest first. They never decide who wins an election.
	Past []Promotion
}

// Attempt is a promotion that was begun. Its node is Rule.Primary.
type Attempt struct {
	Rule    Rule         // the rule under which the node will acknowledge commits
	At      wal.Position // where its WAL ended; its new timeline begins there, or slightly before
	History wal.History  // the history of At's timeline, with at most MaxAncestors
}

// Promoting returns the record to write before the winner of an election is promoted. rule is the one under which the
// winner will acknowledge commits. The result is empty if there is no record to add to.
func (r *Record) Promoting(winner Vote, rule Rule) Record {
	if r == nil {
		return Record{}
	}
	n := r.clone()
	n.Serial, n.Revision, n.System = n.Serial+1, 0, cmp.Or(n.System, winner.System)
	h, found := winner.History.Until(winner.Position.Timeline)
	if !found {
		h = wal.History{Timeline: winner.Position.Timeline}
	}
	n.Next = append(n.Next, Attempt{Rule: rule.withPrimary(winner.Node), At: winner.Position, History: h.Latest(MaxAncestors)})
	return n
}

// Promoted returns the record to write once node has begun the timeline of h. It is written after a promotion, and by a
// primary that finds no record, or one that names another node. Earlier rules stay until Update finds them obsolete.
func (r *Record) Promoted(node string, h wal.History, rule Rule) Record {
	n := Record{Serial: 1, Node: node, History: h.Latest(MaxAncestors), Sync: []Rule{rule.withPrimary(node)}}
	if r != nil {
		n.Serial, n.Majority = r.Serial+1, r.Majority
		n.keepUncovered(r.rules())
		if r.Reserved > h.Timeline {
			n.Reserved = r.Reserved
		}
		if r.KnowsAsPrimary(node, h) { // any other primary may have other data, as after pg_upgrade
			n.System = r.System
		}
	}
	n.Past = r.pastAfter(node, n.History)
	return n
}

// Describes reports whether the record names node as the primary, on the timeline with history h.
func (r *Record) Describes(node string, h wal.History) bool {
	return r != nil && r.Node == node && r.History.Same(h)
}

// Update returns the record that the primary's monitor should write, and whether it differs from r. rule is the primary's
// current rule. since is an LSN that the primary reached after rule took effect, or zero if none is known yet. flushed is
// each standby's flush LSN, by application name. Once as many standbys as rule needs have flushed up to since, they have
// everything that an older rule acknowledged, and the older rules are dropped.
func (r Record) Update(rule Rule, since wal.LSN, flushed map[string]wal.LSN) (Record, bool) {
	rule = rule.withPrimary(r.Node)
	if len(r.Sync) == 0 || !r.Sync[0].Same(rule) {
		n := r.clone()
		n.Sync = []Rule{rule}
		n.keepUncovered(r.Sync)
		return n, true
	}
	if len(r.Sync) == 1 || since == 0 || rule.countFlushed(since, flushed) < rule.Need {
		return r, false
	}
	n := r.clone()
	n.Sync = n.Sync[:1]
	return n, true
}

// countFlushed returns how many of the rule's standbys have flushed up to l.
func (r Rule) countFlushed(l wal.LSN, flushed map[string]wal.LSN) int {
	n := 0
	for _, name := range r.Of {
		for application, at := range flushed {
			if sameName(name, application) && at >= l {
				n++
				break
			}
		}
	}
	return n
}

// keepUncovered appends those of the older rules, newest first, that no newer rule covers. If the current rule is asynchronous it
// keeps none: an administrator who turns synchronous replication off wants no election to wait.
func (r *Record) keepUncovered(older []Rule) {
	if r.Sync[0].Need == 0 {
		return
	}
	for _, o := range older {
		if o.Need > 0 && !slices.ContainsFunc(r.Sync, func(n Rule) bool { return n.covers(o) }) {
			r.Sync = append(r.Sync, o)
		}
	}
}

func (r Record) clone() Record {
	r.Sync, r.Next = slices.Clone(r.Sync), slices.Clone(r.Next)
	return r
}

func (r Rule) withPrimary(primary string) Rule {
	r.Primary = primary
	return r
}

// rules returns all rules under which a commit may have been acknowledged, the newest first.
func (r *Record) rules() (rules []Rule) {
	if r == nil {
		return nil
	}
	for _, a := range slices.Backward(r.Next) {
		rules = append(rules, a.Rule)
	}
	return append(rules, r.Sync...)
}

// String returns the record as it is stored, with one sync for each rule:
//
//	serial=17 timeline=5 node=n2 from=4@0/5000060,3@0/4000028 sync=n2:1:n1,n3
//
// Each unfinished promotion adds one next, with the position at which it began, followed by the earlier switch points:
//
//	next=n3:1:n1,n2:5@0/7000000,4@0/5000060,3@0/4000028
func (r Record) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "serial=%d timeline=%d node=%s", r.Serial, r.History.Timeline, escape(r.Node))
	writeHistory(&b, r.History)
	if r.Revision != 0 {
		fmt.Fprintf(&b, " revision=%d", r.Revision)
	}
	for _, rule := range r.Sync {
		b.WriteString(" sync=" + rule.text())
	}
	for _, a := range r.Next {
		b.WriteString(" next=" + a.Rule.text() + ":" + formatSwitchPoints(a.History.After(0, a.At.LSN)))
	}
	writeSystem(&b, r.System)
	if r.Majority != 0 {
		fmt.Fprintf(&b, " majority=%d", r.Majority)
	}
	if r.Reserved != 0 {
		fmt.Fprintf(&b, " reserved=%d", r.Reserved)
	}
	if r.AloneSince != 0 {
		fmt.Fprintf(&b, " alone=%d", r.AloneSince)
	}
	if past := pastText(r.Past); past != "" {
		b.WriteString(" past=" + past)
	}
	return b.String()
}

// ErrRecord is wrapped by the error for a record that cannot be parsed.
var ErrRecord = errors.New("the cluster's record")

// ParseRecord parses the text that String returns. It ignores unknown labels.
func ParseRecord(s string) (Record, error) {
	l := readLabels(s, "sync", "next")
	r := Record{Serial: l.number("serial", true), History: l.history(), Revision: l.number("revision", false)}
	if node, found := l.text("node", true); found {
		r.Node = l.name(node)
	}
	for _, s := range l.values["sync"] {
		r.Sync = append(r.Sync, l.rule("sync", s))
	}
	for _, s := range l.values["next"] {
		r.Next = append(r.Next, l.attempt("next", s))
	}
	r.System, r.Reserved, r.AloneSince = l.system(), l.timeline("reserved", false), l.number("alone", false)
	r.Majority = l.number("majority", false)
	if past, found := l.text("past", false); found {
		r.Past = readPast(past)
	}
	if l.err != nil {
		return Record{}, fmt.Errorf("%w %q: %w", ErrRecord, clip(s), l.err)
	}
	return r, nil
}
