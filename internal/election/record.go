package election

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/text/excerpt"
)

// MaxAncestors is how many of a timeline's latest ancestors a record or a ballot names. The limit keeps the value
// short. A node that has missed more promotions than that cannot be told from a diverged node, and must be rebuilt.
const MaxAncestors = 16

// Record is the cluster's own account of its WAL: which timeline is the cluster's, which node began it, and which
// standbys must confirm its commits. It is stored as one cluster property, and every election checks the votes against
// it.
//
// A promotion writes it twice. Promoting is written before the server is told to promote, so that a timeline which was
// begun, and perhaps written to, is known to be the cluster's even if its node is never seen again. Promoted is written
// once the timeline is known.
type Record struct {
	Serial  uint64      // counts the writes that begin or end a promotion; each vote quotes it
	Node    string      // the node that was promoted, and began the timeline
	History wal.History // the history of that timeline, with at most MaxAncestors

	// System is the system identifier of the cluster's data. A primary adds it to a record that has none.
	System string

	// Majority is the number of nodes if no primary continues alone unless at least half of them know, and otherwise
	// zero; see Uninformed.
	Majority uint64

	// Revision counts the changes of the rules under one serial. With a list that the agent manages it is set from the
	// start.
	Revision uint64

	// Sync are the rules under which commits may have been acknowledged: the current rule, then older rules, the newest
	// first. An older rule stays as long as a commit that it acknowledged may be on none of the current rule's
	// standbys: see Update. An election must satisfy all of them.
	Sync []Rule

	// Next are the unfinished promotions: they were begun after the promotion of Node, and not seen to end. They are in
	// the order in which they began. Their rules count as well.
	Next []Attempt

	// Reserved is the timeline that the last promotion which skipped numbers set out to begin, as long as History has
	// not reached it; otherwise zero. See Skipping.
	Reserved wal.Timeline

	// AloneSince is the Unix time since which the primary has acknowledged commits alone; see AloneRule. No decision
	// depends on it.
	AloneSince uint64

	// Lowered is the primary's synchronous_commit if that is below on, and stays until the standbys have the commits of
	// that time. Such commits follow no rule, so an election is held as usual but proves nothing.
	Lowered string

	// Past are the latest promotions, the latest first. They never decide who wins an election.
	Past []Promotion
}

// Attempt is a promotion that was begun. Its node is Rule.Primary.
type Attempt struct {
	Rule    Rule         // the rule under which the node will acknowledge commits
	At      wal.Position // where its WAL ended; its new timeline begins there, or slightly before
	History wal.History  // the history of At's timeline, with at most MaxAncestors
}

// Promoting returns the record to write before the winner of an election is promoted. rule is the rule under which the
// winner will acknowledge commits. The result is empty if there is no record to add to.
//
// Example: n1 is lost. n2 is promoted, acknowledges a commit that n3 confirms, and is lost before its first monitor. n1
// returns. Without the entry in Next, the record would still name n1 as the last primary, and the vote of n1 would
// settle it.
func (r *Record) Promoting(winner Vote, rule Rule) Record {
	if r == nil {
		return Record{}
	}
	begun := r.clone()
	// The new serial makes all earlier votes stale. In the example, n3's vote for n2 lacks the commit that n3 has
	// confirmed since, so it must not count in the next election.
	begun.Serial, begun.Revision = r.Serial+1, 0
	begun.System = cmp.Or(r.System, winner.System)
	history, found := winner.History.Until(winner.Position.Timeline)
	if !found {
		history = wal.History{Timeline: winner.Position.Timeline}
	}
	begun.Next = append(begun.Next, Attempt{
		Rule: rule.withPrimary(winner.Node), At: winner.Position, History: history.Latest(MaxAncestors),
	})
	return begun
}

// Promoted returns the record to write once node has begun the timeline of history. It is written after a promotion,
// and by a primary that finds no record, or a record that names another node.
func (r *Record) Promoted(node string, history wal.History, rule Rule) Record {
	ended := Record{Serial: 1, Node: node, History: history.Latest(MaxAncestors), Sync: []Rule{rule.withPrimary(node)}}
	if r != nil {
		ended.Serial, ended.Majority, ended.Lowered = r.Serial+1, r.Majority, r.Lowered
		// Earlier rules stay until Update or Keep finds them obsolete. Example: n1 needed 1 of n2, n3, and only n2 has
		// confirmed its last commit. n2 is promoted, needs 1 of n3, and is lost before n3 has caught up. The vote of n3
		// settles the new rule, but n3 lacks the commit.
		ended.keepUncovered(r.rules())
		// Example: n2 sets out to begin timeline 10 and is lost, and n1 stays the primary on timeline 5. n2 may have
		// begun timeline 10, so the next promotion must still skip that number.
		if r.Reserved > history.Timeline {
			ended.Reserved = r.Reserved
		}
		if r.KnowsAsPrimary(node, history) { // any other primary may have other data, as after pg_upgrade
			ended.System = r.System
		}
	}
	ended.Past = r.pastAfter(node, ended.History)
	return ended
}

// Describes reports whether the record names node as the primary, on the timeline with history h.
func (r *Record) Describes(node string, h wal.History) bool {
	return r != nil && r.Node == node && r.History.Same(h)
}

// Update returns the record that the primary's monitor should write, and whether it differs from r. It follows a list
// that the administrator sets; Keep is for a list that the agent manages.
//
// rule is the primary's current rule. since is an LSN that the primary reached after rule took effect, or zero if none
// is known yet. flushed is each standby's flush LSN, by application name.
//
// Example: the administrator changes the list of n1 from n2 to n3, while n3 lags. Then n1 is lost. The vote of n3
// settles the new rule, but the last commits under the old rule are only on n2. So the old rule stays beside the new
// rule until n3 has flushed up to since.
func (r Record) Update(rule Rule, since wal.LSN, flushed map[string]wal.LSN) (Record, bool) {
	rule = rule.withPrimary(r.Node)
	if len(r.Sync) == 0 || !r.Sync[0].Same(rule) {
		// The list has changed. Record the new rule, and keep the older rules.
		updated := r.clone()
		updated.Sync = []Rule{rule}
		updated.keepUncovered(r.Sync)
		return updated, true
	}
	if len(r.Sync) == 1 || !rule.HasFlushed(since, flushed) {
		return r, false
	}
	// Every commit under an older rule lies before since. As many standbys as the current rule needs have flushed that
	// far, so the old commits are now as safe as new commits.
	updated := r.clone()
	updated.Sync = updated.Sync[:1]
	return updated, true
}

// HasFlushed reports whether as many standbys as the rule needs have flushed up to lsn. Zero is an unknown LSN.
func (r Rule) HasFlushed(lsn wal.LSN, flushed map[string]wal.LSN) bool {
	count := 0
	for _, name := range r.Of {
		for application, at := range flushed {
			if sameName(name, application) && at >= lsn {
				count++
				break // n2 and N2 are one standby
			}
		}
	}
	return lsn != 0 && count >= r.Need
}

// keepUncovered appends each of the older rules, newest first, that no newer rule covers. Promoted and Update have
// examples of the commits that an election would overlook otherwise.
func (r *Record) keepUncovered(older []Rule) {
	if r.Sync[0].Need == 0 {
		// An administrator who turns synchronous replication off wants no election to wait.
		return
	}
	for _, old := range older {
		if old.Need > 0 && !slices.ContainsFunc(r.Sync, func(newer Rule) bool { return newer.covers(old) }) {
			r.Sync = append(r.Sync, old)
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
	// A node whose promotion is unfinished may have acknowledged commits already: see the example at Promoting.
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
	if r.Lowered != "" {
		b.WriteString(" lowered=" + escape(r.Lowered))
	}
	if past := pastText(r.Past); past != "" {
		b.WriteString(" past=" + past)
	}
	return b.String()
}

// ErrRecord is wrapped by the error for a record that cannot be parsed.
var ErrRecord = errors.New("the cluster's record")

// ParseRecord parses the text that String returns. It ignores unknown labels. Example:
//
//	serial=17 timeline=5 node=n2 from=4@0/5000060 revision=3 sync=n2:1:n1,n3 system=7300000000000000001
func ParseRecord(text string) (Record, error) {
	fields := readLabels(text, "sync", "next")
	record := Record{
		Serial: fields.number("serial", true), History: fields.history(), Revision: fields.number("revision", false),
	}
	if node, found := fields.text("node", true); found {
		record.Node = fields.name(node)
	}
	for _, value := range fields.values["sync"] {
		record.Sync = append(record.Sync, fields.rule("sync", value))
	}
	for _, value := range fields.values["next"] {
		record.Next = append(record.Next, fields.attempt("next", value))
	}
	record.System, record.Reserved = fields.system(), fields.timeline("reserved", false)
	record.AloneSince, record.Majority = fields.number("alone", false), fields.number("majority", false)
	if lowered, found := fields.text("lowered", false); found {
		record.Lowered = fields.name(lowered)
	}
	if past, found := fields.text("past", false); found {
		record.Past = readPast(past)
	}
	if fields.err != nil {
		return Record{}, fmt.Errorf("%w %q: %w", ErrRecord, excerpt.Of(text), fields.err)
	}
	return record, nil
}
