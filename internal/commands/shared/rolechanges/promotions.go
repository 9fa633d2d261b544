package rolechanges

import (
	"cmp"
	"slices"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
)

// Sources are the data from which the history is reconstructed. Any that are missing are left empty.
type Sources struct {
	Node     string // the node on which they were read
	Taken    time.Time
	Resource crm.Resource
	State    crm.State
	CIB      crm.CIB
	Files    []datadir.HistoryFile         // this node's timeline history files
	Journal  []journal.Entry               // this node's journal, the oldest entry first
	Diverged map[string]journal.Divergence // by node, as each reports now
	Servers  []string                      // the nodes that run PostgreSQL
}

// Record parses the promotion record in the CIB. A missing record is an error, too.
func (s Sources) Record() (election.Record, error) {
	return election.ParseRecord(s.CIB.Record(s.Resource.Name))
}

// Promotion is a promotion of the resource, that is, the beginning of a timeline.
type Promotion struct {
	Timeline wal.Timeline
	Parent   wal.Ancestor // the parent timeline and the switch point
	Time     time.Time    // zero if not known
	AtMost   bool         // Time is only an upper bound: when this node learned of it
	From, To string       // the previous primary and the promoted node; empty if unknown
	Cause    election.Cause
	Subject  string // what Cause refers to
	Command  string // of pgsqlms, if one has asked for it
	Forced   bool   // by pgsqlms failover
	Adopted  bool   // the first one after pgsqlms adopt
	Replaced string // the node that began the parent timeline, which From need not be; empty if unknown
	Lost     election.Loss
	LostOn   string // the node that came back with the lost WAL
	Risk     Risk   // why acknowledged commits may be missing, whatever the record says
	RiskOn   string // the node that may hold them
	Belongs  Belonging
	Skipped  bool // the timeline number was skipped, since another node may have used it
}

// beginning identifies a promotion: a timeline, and where it branched off its parent.
type beginning struct {
	timeline wal.Timeline
	parent   wal.Ancestor
}

// builder merges the sources into a list of promotions.
type builder struct {
	Sources
	own   lineage
	found map[beginning]*Promotion
}

// Promotions returns all known promotions, the oldest first.
func (s Sources) Promotions() []Promotion {
	h := builder{Sources: s, own: s.lineage(), found: map[beginning]*Promotion{}}
	h.fromFiles()
	for _, e := range s.Journal { // the newest record is read last, and wins
		h.fromRecord(e.Record, e.Time)
	}
	h.fromRecord(s.CIB.Record(s.Resource.Name), time.Time{})
	h.fromOperations()
	h.fromDiverged()
	all := h.inOrder()
	fillFrom(all)
	var promotions []Promotion
	for _, p := range all {
		p.Belongs = h.own.has(*p)
		promotions = append(promotions, *p)
	}
	h.markRisks(promotions)
	h.markAdoptions(promotions)
	h.explainLast(promotions)
	return promotions
}

func (h *builder) at(b beginning) *Promotion {
	if h.found[b] == nil {
		h.found[b] = &Promotion{Timeline: b.timeline, Parent: b.parent}
	}
	return h.found[b]
}

// eachBeginning calls do for every timeline of a history, the oldest first. It skips the first timeline, which no
// promotion began.
func eachBeginning(h wal.History, do func(beginning)) {
	for n, a := range h.Ancestors {
		t := h.Timeline
		if n+1 < len(h.Ancestors) {
			t = h.Ancestors[n+1].Timeline
		}
		do(beginning{t, a})
	}
}

// fromFiles adds the promotions in the local history files. A file's modification time is an upper bound for the time
// of its promotion.
func (h *builder) fromFiles() {
	for _, f := range h.Files {
		switch {
		case f.Err != nil:
		case f.Skipped:
			p := h.at(beginning{timeline: f.History.Timeline})
			p.Skipped = true
			p.knownBy(f.Modified)
		default:
			eachBeginning(f.History, func(b beginning) { h.at(b) })
			h.at(beginning{f.History.Timeline, f.History.Parent()}).knownBy(f.Modified)
		}
	}
}

// knownBy notes that the promotion had happened by the time at.
func (p *Promotion) knownBy(at time.Time) {
	if !at.IsZero() && (p.Time.IsZero() || p.AtMost && at.Before(p.Time)) {
		p.Time, p.AtMost = at, true
	}
}

// fromRecord adds the promotions in a record. came is when that record reached this node, or zero for the current one.
func (h *builder) fromRecord(text string, came time.Time) {
	r, err := election.ParseRecord(text)
	if err != nil || r.History.Parent().Timeline == 0 {
		return
	}
	eachBeginning(r.History, func(b beginning) {
		p := h.at(b)
		if b.timeline == r.History.Timeline {
			p.To = r.Node
			p.knownBy(came)
		}
		for _, told := range r.Past {
			if told.Timeline == b.timeline {
				p.take(told)
			}
		}
	})
}

func (p *Promotion) take(told election.Promotion) {
	p.From, p.To = cmp.Or(told.From, p.From), cmp.Or(told.To, p.To)
	p.Forced = p.Forced || told.Forced
	if told.Time != 0 {
		p.Time, p.AtMost = time.Unix(told.Time, 0), false
	}
	if told.Cause != "" {
		p.Cause, p.Subject, p.Command = told.Cause, told.Subject, cmp.Or(told.Command, p.Command)
	}
	if told.Lost != (election.Loss{}) {
		p.Lost = told.Lost
	}
}

// afterPromote is an upper bound for the time from the end of the promote action until the record is written by the
// primary's first monitor.
const afterPromote = 90 * time.Second

// fromOperations takes the time of a promotion from Pacemaker's operation history if the record has none, as after a
// promotion by PAF.
func (h *builder) fromOperations() {
	for _, p := range h.found {
		op, found := h.CIB.Last(h.Resource.Name, p.To, "promote")
		if !found || !op.Done || op.Code != 0 || !p.Time.IsZero() && !p.AtMost {
			continue
		}
		late := p.Time.Sub(op.At)
		if late > -time.Second && late < afterPromote || p.Time.IsZero() && p.Timeline == h.own.Timeline {
			p.Time, p.AtMost = op.At, false
		}
	}
}

// fromDiverged takes the amount of lost WAL from the nodes that came back with it: this node's journal, and the nodes
// that report it now.
func (h *builder) fromDiverged() {
	lost := func(node string, d journal.Divergence) {
		for _, p := range h.found {
			if d.Left == (wal.Position{Timeline: p.Parent.Timeline, LSN: p.Parent.End}) && d.Bytes > 0 {
				p.Lost.Known, p.Lost.Bytes, p.LostOn = true, d.Bytes, node
			}
		}
	}
	for _, e := range h.Journal {
		if e.Diverged != nil {
			lost(h.Node, *e.Diverged)
		}
	}
	for node, d := range h.Diverged {
		lost(node, d)
	}
}

func (h *builder) inOrder() []*Promotion {
	all := make([]*Promotion, 0, len(h.found))
	for _, p := range h.found {
		all = append(all, p)
	}
	slices.SortFunc(all, func(a, b *Promotion) int {
		return cmp.Or(cmp.Compare(a.Timeline, b.Timeline), cmp.Compare(a.Parent.End, b.Parent.End),
			cmp.Compare(a.Parent.Timeline, b.Parent.Timeline))
	})
	return all
}

// fillFrom sets Replaced, and a missing From unless there was no primary.
func fillFrom(all []*Promotion) {
	for _, p := range all {
		var parents []string
		for _, other := range all {
			if other.Timeline == p.Parent.Timeline && other.To != "" && !slices.Contains(parents, other.To) {
				parents = append(parents, other.To)
			}
		}
		if len(parents) == 1 {
			p.Replaced = parents[0]
		}
		if p.Cause != election.CauseNoPrimary {
			p.From = cmp.Or(p.From, p.Replaced)
		}
	}
}

// markAdoptions marks the first promotion of a node after each adoption of its data. Both times are by that node's
// clock.
func (h *builder) markAdoptions(all []Promotion) {
	for _, a := range journal.Adoptions(h.CIB, h.Resource.Name) {
		var first *Promotion
		for n, p := range all {
			if p.To != "" && !p.AtMost && !p.Time.Before(a.Time) && (first == nil || p.Time.Before(first.Time)) {
				first = &all[n]
			}
		}
		if first != nil && first.To == a.Node && first.Cause == election.CauseNoPrimary {
			first.Adopted = true
		}
	}
}

// explainLast determines the cause of the last promotion from Pacemaker's status, if it is not recorded: either
// PAF has promoted the primary, or the new primary has not recorded it yet.
func (h *builder) explainLast(all []Promotion) {
	if len(all) == 0 {
		return
	}
	p := &all[len(all)-1]
	if p.Cause != "" || p.To == "" || p.Time.IsZero() || len(h.State.Nodes) == 0 {
		return
	}
	tenure := journal.Tenure{From: p.From, To: p.To, Until: p.Time.Add(time.Second)}
	if len(all) > 1 {
		tenure.Since = all[len(all)-2].Time
	}
	if p.From != "" {
		p.Cause, p.Subject = tenure.DatedCause(h.State, h.Resource.Name)
	}
}
