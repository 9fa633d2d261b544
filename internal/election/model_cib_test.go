package election

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/test/tiers"
)

// This file models up to five nodes with an unreliable CIB: a write may be lost or reach only the primary's minority,
// and any earlier record may come back at any time. Disks, acknowledgements and the oracle are those of world. The
// model has its own seed, so that a test can also expect a loss.

// safeguard is a rule of the protocol that a test can switch off.
type safeguard string

const (
	storesRecord     safeguard = "each node stores the record"
	storesVotes      safeguard = "each node stores its votes"
	primaryVouches   safeguard = "only the primary's word makes a standby unbroken"
	beginsTerms      safeguard = "an election that lacks a node begins a term"
	confirmsLoosened safeguard = "a looser list waits for confirmations"
	informsMajority  safeguard = "a primary goes on alone only when half of the nodes know"
)

var safeguards = []safeguard{storesRecord, storesVotes, primaryVouches, beginsTerms, confirmsLoosened, informsMajority}

// host is a node's power state, its agent's stored state, and its attribute.
type host struct {
	on              bool
	cut             bool // in a minority with the primary
	stored          Stored
	recordIsCurrent bool
	proposed        *Record // written by a primary, but not yet stored
}

type lossyWorld struct {
	*world
	rng     *rand.Rand
	keeping SyncMode
	lacks   []safeguard
	hosts   map[*machine]*host

	cib, minorityCIB Record
	written          []Record

	lost       string // the loss that the oracle has found
	alone      int
	remembered int // elections that only the majority has settled
	story      []string
}

func newLossyWorld(seed uint64, keeping SyncMode, lacks ...safeguard) *lossyWorld {
	rng := rand.New(rand.NewPCG(seed, uint64(keeping)))
	w := &lossyWorld{
		world: &world{
			acked: map[int]bool{}, nodes: names("n1", "n2", "n3", "n4", "n5")[:[]int{2, 3, 3, 4, 5, 5}[rng.IntN(6)]],
		},
		rng: rng, keeping: keeping, lacks: lacks, hosts: map[*machine]*host{},
	}
	wish := SyncSpec(parsed([]string{"ANY 1 (*)", "ANY 1 (*)", "ANY 2 (*)"}[rng.IntN(3)]))
	if keeping != Fixed {
		w.kept = &wish
	}
	for _, name := range w.nodes {
		m := &machine{
			name: name, up: true, disk: []stored{{0, 1}},
			setting: parsed(wish.Setting(wish.Rule(name, except(w.nodes, name)))),
		}
		w.machines, w.hosts[m] = append(w.machines, m), &host{on: true, recordIsCurrent: true}
	}
	w.primary = w.machines[0]
	w.cib = (*Record)(nil).Promoted("n1", history(1), w.rule(w.primary))
	if keeping == Prefer && len(w.nodes) > 2 && seed%4 != 0 {
		w.cib.Majority = uint64(len(w.nodes))
	}
	w.cib.Revision, w.record = 1, new(w.cib)
	w.written = []Record{w.cib}
	for _, m := range w.machines {
		w.recordInUse(m)
	}
	return w
}

func (w *lossyWorld) has(s safeguard) bool { return !slices.Contains(w.lacks, s) }
func (w *lossyWorld) oneIn(n int) bool     { return w.rng.IntN(n) == 0 }

func (w *lossyWorld) logf(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf(format, args...))
}

// any returns a random machine that fits, or nil.
func (w *lossyWorld) any(fits func(*machine, *host) bool) *machine {
	fit := slices.DeleteFunc(slices.Clone(w.machines), func(m *machine) bool { return !fits(m, w.hosts[m]) })
	if len(fit) == 0 {
		return nil
	}
	return fit[w.rng.IntN(len(fit))]
}

func (w *lossyWorld) cibOf(m *machine) *Record {
	if w.hosts[m].cut {
		return &w.minorityCIB
	}
	return &w.cib
}

// recordInUse returns the record that a node uses. The node stores the CIB's, or writes its own back.
func (w *lossyWorld) recordInUse(m *machine) Record {
	h, cib := w.hosts[m], w.cibOf(m)
	seen := h.stored
	if m == w.primary && h.proposed != nil {
		seen.Record = h.proposed
	}
	r, outdated := seen.InForce(*cib)
	if outdated && w.oneIn(2) {
		*cib = r
	}
	if m != w.primary || !h.stored.Record.SamePromotion(&r) {
		h.stored = h.stored.AfterSeeingAs(m.name, r)
	}
	return r
}

func (w *lossyWorld) writeRecord(m *machine, r Record, proposes bool) {
	r = *w.published(r)
	if h := w.hosts[m]; proposes {
		h.proposed = &r
	} else {
		h.stored, h.proposed = h.stored.AfterSeeing(r), nil
	}
	w.written, w.record, w.since = append(w.written, r), &r, 0
	if !w.oneIn(3) || !w.has(storesRecord) {
		// an agent that stores nothing does not go on after a write that it cannot read back
		*w.cibOf(m) = r
	}
	w.logf("%s writes %s", m.name, r.WithoutPast())
}

func (w *lossyWorld) knowledge(m *machine) *StoredSummary {
	if h := w.hosts[m]; h.on && w.has(storesRecord) {
		k := h.stored.StoredSummary(h.recordIsCurrent)
		if m == w.primary && h.proposed != nil {
			k.Version = h.proposed.Version()
		}
		return &k
	}
	return nil
}

// known returns what the nodes publish.
func (w *lossyWorld) known() map[string]StoredSummary {
	known := map[string]StoredSummary{}
	for _, m := range w.machines {
		if k := w.knowledge(m); k != nil {
			known[m.name] = *k
		}
	}
	return known
}

func (w *lossyWorld) revertCIB() {
	before := w.cib.Version()
	if w.cib = w.written[max(0, len(w.written)-1-w.rng.IntN(5))]; w.cib.Version() != before {
		w.logf("the CIB has %v", w.cib.Version())
	}
}

func (w *lossyWorld) powerOff(m *machine) {
	h := w.hosts[m]
	w.lose(m)
	h.on, h.cut, h.recordIsCurrent = false, false, false
	if !w.has(storesRecord) {
		h.stored = Stored{}
	}
	w.logf("%s is off", m.name)
}

func (w *lossyWorld) losePower() {
	all := w.oneIn(3)
	for _, m := range w.machines {
		if w.hosts[m].on && (all || w.oneIn(4)) {
			w.powerOff(m)
		}
	}
}

// loseItsPrimary loses the primary's node, or only its PostgreSQL, which Pacemaker restarts.
func (w *lossyWorld) loseItsPrimary() {
	switch p := w.primary; {
	case p == nil:
	case w.oneIn(3) && !w.hosts[p].cut:
		w.primary = nil
		w.logf("%s crashes, and is started as a standby", p.name)
	default:
		w.powerOff(p)
	}
}

func (w *lossyWorld) stopOne() {
	if m := w.any(func(m *machine, _ *host) bool { return m.up && m != w.primary }); m != nil {
		m.up, w.hosts[m].recordIsCurrent = false, false
		w.logf("%s is stopped", m.name)
		if h := w.hosts[m]; h.stored.InMajority && w.oneIn(2) {
			h.stored = h.stored.Released()
			w.logf("%s leaves the majority", m.name)
		}
	}
}

// probeStopped has the nodes whose instance is stopped store the record, as a primary asks them to.
func (w *lossyWorld) probeStopped() {
	for _, m := range w.machines {
		if h := w.hosts[m]; h.on && !m.up && h.stored.InMajority && w.oneIn(2) {
			w.recordInUse(m)
		}
	}
}

func (w *lossyWorld) startOne() {
	if m := w.any(func(m *machine, _ *host) bool { return !m.up }); m != nil &&
		(w.primary == nil || !w.hosts[w.primary].cut || w.hosts[m].cut) {
		w.hosts[m].on, m.up = true, !w.oneIn(4)
		w.logf("%s is on, and runs PostgreSQL: %v", m.name, m.up)
	}
}

// split cuts the primary off, with one more node if that is still a minority. The primary runs until the others fence
// it.
func (w *lossyWorld) split() {
	if w.primary == nil || w.hosts[w.primary].cut {
		return
	}
	w.hosts[w.primary].cut, w.minorityCIB = true, w.cib
	if m := w.any(func(m *machine, h *host) bool { return h.on && !h.cut }); m != nil && len(w.nodes) == 5 {
		w.hosts[m].cut = true
	}
	w.logf("%s is cut off", w.primary.name)
}

func (w *lossyWorld) streams(m *machine) bool {
	p := w.primary
	return p != nil && m != p && m.up && w.hosts[m].cut == w.hosts[p].cut && startsWith(p.disk, m.disk)
}

// commit has the primary write, and some standbys receive it.
func (w *lossyWorld) commit() {
	p := w.primary
	if p == nil {
		return
	}
	w.writes(p, p.disk[len(p.disk)-1].timeline)
	for _, m := range w.machines {
		if w.streams(m) && !w.oneIn(3) {
			m.disk = slices.Clone(p.disk)
		}
	}
	before := len(w.acked)
	w.acknowledge()
	if len(w.acked) > before {
		w.logf("%s acknowledges up to %d by %v", p.name, len(p.disk), w.rule(p))
	}
}

func (w *lossyWorld) monitorStandbys() {
	for _, m := range w.machines {
		if !m.up || m == w.primary || w.oneIn(3) {
			continue
		}
		r, h := w.recordInUse(m), w.hosts[m]
		if !w.streams(m) || historyOnDisk(m.disk).Timeline != r.History.Timeline {
			continue
		}
		p := w.node(r.Node)
		if k := w.knowledge(p); !w.has(primaryVouches) ||
			k != nil && w.hosts[p].cut == h.cut && k.VouchesFor(h.stored.Record.Version()) {
			h.stored, h.recordIsCurrent = h.stored.Vouched(), true
		}
	}
}

func (w *lossyWorld) monitorPrimary() {
	p := w.primary
	if p == nil {
		return
	}
	r, have, path := w.recordInUse(p), w.rule(p), historyOnDisk(p.disk)
	if r.Replaces(p.name, path) {
		w.primary, p.up, w.hosts[p].recordIsCurrent = nil, false, false
		w.logf("%s gives up for %v", p.name, r.Version())
		return
	}
	if !r.Describes(p.name, path) || len(r.Next) > 0 {
		r = r.Promoted(p.name, path, have)
		r.Revision = 1
		w.writeRecord(p, r, false)
	}
	h := w.hosts[p]
	h.stored, h.recordIsCurrent = h.stored.Vouched(), true
	if w.keeping != Fixed {
		w.keepItsList(p, r, have)
	}
}

func (w *lossyWorld) keepItsList(p *machine, r Record, have Rule) {
	flushed := map[string]wal.LSN{p.name: wal.LSN(len(p.disk))}
	c := StandbySet{
		Primary: p.name, Others: except(w.nodes, p.name), Listed: have.Listed(), Spec: *w.kept,
		Prefer: w.keeping == Prefer, AwayNodesWillKnow: true, IsAlone: have.IsAlone(),
	}
	var peers []Peer
	for _, name := range c.Others {
		m := w.node(name)
		peer := Peer{Node: name, Offline: !w.hosts[m].on}
		if seen := w.hosts[m].cut == w.hosts[p].cut; seen {
			peer.Away, peer.StoredSummary, peer.ClaimsNothing = !m.up, w.knowledge(m), true
		}
		if peer.Away || !m.up && w.oneIn(2) { // it was stopped before the split
			c.Away = append(c.Away, name)
		} else if w.streams(m) {
			c.Streams, flushed[name] = append(c.Streams, name), wal.LSN(len(m.disk))
		}
		peers = append(peers, peer)
	}
	want := c.Rule()
	r, changed := r.Keep(have, want, w.since, flushed)
	if changed {
		r.Revision++
		w.writeRecord(p, r, have.Loosens(want))
	}
	switch {
	case have.Same(want):
		if !changed && w.since == 0 {
			w.since = wal.LSN(len(p.disk))
		}
	case want.IsAlone() && w.has(informsMajority) && len(r.Uninformed(peers)) > 0:
		w.probeStopped()
	case !w.has(confirmsLoosened) || have.MayChange(want, Unaware(r.Version(), peers)):
		if have.Loosens(want) {
			w.hosts[p].stored = w.hosts[p].stored.AfterSeeing(r)
		}
		p.setting, w.since = parsed(w.kept.Setting(want)), 0
		if want.IsAlone() {
			w.alone++
		}
	}
}

func (w *lossyWorld) voteOf(m *machine, candidate string) Vote {
	r, h, path := w.recordInUse(m), w.hosts[m], historyOnDisk(m.disk)
	if w.has(storesVotes) && candidate != "" {
		h.stored = h.stored.Voting(w.known(), candidate)
	}
	v := Vote{
		Node: m.name, Position: wal.Position{Timeline: path.Timeline, LSN: wal.LSN(len(m.disk))}, History: path,
		Serial: r.Serial, Offline: !m.up, StoredSummary: w.knowledge(m),
	}
	v, err := ParseBallot(m.name, v.Ballot())
	if err != nil {
		panic(err)
	}
	return v
}

// holdElection fences a minority first. Some nodes miss the notification, some vote without having heard of the
// candidate, and some that are stopped are witnesses.
func (w *lossyWorld) holdElection() {
	on := 0
	for _, m := range w.machines {
		if w.hosts[m].cut {
			w.powerOff(m)
		}
		if w.hosts[m].on {
			on++
		}
	}
	candidate := w.any(func(m *machine, _ *host) bool { return m.up })
	if w.primary != nil || candidate == nil || on*2 <= len(w.nodes) && len(w.nodes) > 2 {
		return
	}
	q := Question{Guard: true, Setup: Setup{SyncMode: w.keeping, Nodes: w.nodes}}
	for _, m := range w.machines {
		switch {
		case m == candidate, !w.hosts[m].on, w.oneIn(5), !m.up && w.oneIn(2):
		case w.oneIn(8):
			q.Others = append(q.Others, w.voteOf(m, ""))
		default:
			q.Others = append(q.Others, w.voteOf(m, candidate.name))
		}
	}
	q.Candidate, q.Record = w.voteOf(candidate, candidate.name), new(w.recordInUse(candidate))
	if !q.Record.NeedsNodes(append(q.Others, q.Candidate)) {
		q.Setup.Nodes = nil
	}
	o := DecideToPromote(q)
	if !w.has(storesVotes) {
		o = Decide(q)
	}
	w.elections++
	if o.Winner == candidate.name {
		if w.keeping == Prefer && len(o.doubt.recordIsCurrent) == 0 && len(o.doubt.suspects()) > 0 {
			w.remembered++
		}
		w.logf("election by %v: %v", q.Record.Version(), o)
		w.begin(candidate, q, o.Term)
	}
}

// switchOver moves the role without an election: the target has all that the old primary wrote.
func (w *lossyWorld) switchOver() {
	p := w.primary
	target := w.any(func(m *machine, h *host) bool { return w.streams(m) && !h.cut })
	if target == nil {
		return
	}
	for _, m := range w.machines {
		if m.up && !w.oneIn(5) {
			w.voteOf(m, target.name)
		}
	}
	target.disk, w.primary = slices.Clone(p.disk), nil
	w.logf("switchover to %s", target.name)
	w.begin(target, Question{Candidate: w.voteOf(target, target.name), Record: new(w.recordInUse(target))}, 0)
}

// begin runs the promotion, which may be interrupted before or after the record is written.
func (w *lossyWorld) begin(m *machine, q Question, term Term) {
	rule := w.rule(m)
	if w.has(storesVotes) && len(q.Record.BlockingNodes(m.name, w.known())) > 0 || w.oneIn(10) {
		return
	}
	for id := range w.acked {
		if !slices.ContainsFunc(m.disk, func(b stored) bool { return b.id == id }) {
			w.lost = fmt.Sprintf("%s is promoted without byte %d\n%s", m.name, id, w.picture(q))
		}
	}
	r := q.Record.Promoting(q.Candidate, rule)
	if !w.has(beginsTerms) {
		term = 0
	}
	term, last := Numbering{
		Candidate: q.Candidate, Others: q.Others, Record: q.Record, Transition: Transition{
			Kind: Failover, OldPrimary: q.Record.Node,
		},
		Guard: true, Term: term, DatabaseNodes: func() []string { return w.nodes },
	}.Choose()
	w.writeRecord(m, r.InTerm(term).Skipping(q.Candidate.Position.Timeline, last), false)
	if w.oneIn(10) {
		return
	}
	if w.keeping != Fixed && rule.IsAlone() { // see syncrep.Changer.PrepareForPromotion
		m.setting = parsed(w.kept.Setting(w.kept.Rule(m.name, except(w.nodes, m.name))))
	}
	w.writes(m, int(last)+1)
	w.primary = m
	w.promotions++
}

// rebuildOne gives a diverged standby the primary's data.
func (w *lossyWorld) rebuildOne() {
	p := w.primary
	if p == nil || w.hosts[p].cut {
		return
	}
	m := w.any(func(m *machine, _ *host) bool { return m.up && !startsWith(p.disk, m.disk) })
	if m == nil || !new(w.recordInUse(m)).IsPrimary(p.name, historyOnDisk(p.disk)) {
		// it follows only the record's primary
		return
	}
	m.disk, w.hosts[m].recordIsCurrent = slices.Clone(p.disk), false
	w.logf("%s is rebuilt", m.name)
}

func (w *lossyWorld) play(steps int) {
	actions := []func(){
		w.commit, w.commit, w.commit, w.monitorPrimary, w.monitorPrimary, w.monitorPrimary, w.monitorStandbys,
		w.monitorStandbys,
		w.holdElection, w.holdElection, w.holdElection, w.startOne, w.startOne, w.startOne, w.stopOne, w.revertCIB,
		w.revertCIB, w.rebuildOne,
		func() {
			[]func(){w.losePower, w.loseItsPrimary, w.loseItsPrimary, w.split, w.switchOver}[w.rng.IntN(5)]()
		},
	}
	for range steps {
		if actions[w.rng.IntN(len(actions))](); w.lost != "" {
			return
		}
	}
}

// recover starts all nodes, and reports whether one becomes the primary.
func (w *lossyWorld) recover() bool {
	for range 300 {
		for _, m := range w.machines {
			w.hosts[m].on, m.up = true, true
		}
		if w.holdElection(); w.primary != nil {
			return true
		}
	}
	return false
}

var lossyWorlds = flag.Uint64("worlds", scaled(1000),
	"how many worlds with a CIB that loses writes are played of each kind")

// scaled is how many of the long form's random cases this run plays.
func scaled(cases uint64) uint64 {
	if tiers.Full() {
		return cases
	}
	return cases / 10
}

const lossySteps = 150

func TestNoCommitIsLostWhateverTheCIBLoses(t *testing.T) {
	for name, keeping := range map[string]SyncMode{"fixed": Fixed, "strict": Strict, "prefer": Prefer} {
		t.Run(name, func(t *testing.T) {
			var elections, promotions, alone, remembered int
			for seed := range *lossyWorlds {
				w := newLossyWorld(seed, keeping)
				w.play(lossySteps)
				story := w.story
				recovered := w.lost != "" || w.recover()
				if w.lost != "" || !recovered {
					t.Fatalf("seed %d:\n%s\n%s", seed, strings.Join(story, "\n"),
						cmp.Or(w.lost, "all nodes vote, and none is promoted\n"+w.picture(Question{})))
				}
				elections, promotions, alone = elections+w.elections, promotions+w.promotions, alone+w.alone
				remembered += w.remembered
			}
			t.Logf("%d elections, %d promotions, alone %d times, %d settled by the majority", elections, promotions,
				alone, remembered)
			require.NotZero(t, promotions)
			require.Equal(t, keeping == Prefer, alone > 0)
			require.Equal(t, keeping == Prefer, remembered > 0)
		})
	}
}

// n1 has proposed to go on alone, and is restarted before a majority knows. Then n2 and n3 hold an election by the
// record from before. In every second run the first restart is one in place. Random steps find this too seldom.
func TestAProposalToGoOnAloneAllowsNoSecondElection(t *testing.T) {
	for run := range uint64(2000) {
		seed, inPlace := run/2, run%2 == 1
		w := newLossyWorld(seed, Prefer)
		if w.cib.Majority != 3 {
			continue
		}
		n1, n2, n3 := w.machines[0], w.machines[1], w.machines[2]
		w.monitorPrimary()
		w.monitorStandbys()
		w.monitorStandbys()
		before := w.cib
		w.powerOff(n3)
		n2.up, w.hosts[n2].recordIsCurrent = false, false
		for restart := range 4 {
			w.commit()
			w.monitorPrimary()
			w.primary, w.hosts[n1].recordIsCurrent = nil, inPlace && restart == 0
			w.holdElection()
		}
		w.powerOff(n1)
		w.cib, n2.up, n3.up, w.hosts[n3].on = before, true, true, true
		w.goOnThenRestoreRecordOf(n1)
		require.Empty(t, w.lost, "seed %d:\n%s", seed, strings.Join(w.story, "\n"))
	}
}

// n2 is promoted with an empty list, so its record says that it may be alone. It is restarted, and no other node sees
// that record. Then n1 and n3 hold an election by the record from before.
func TestARecordThatOnlyItsPrimaryKnowsDoesNotWin(t *testing.T) {
	for seed := range uint64(2000) {
		w := newLossyWorld(seed, Prefer)
		if w.cib.Majority != 3 {
			continue
		}
		n1, n2, n3 := w.machines[0], w.machines[1], w.machines[2]
		w.monitorPrimary()
		w.monitorStandbys()
		w.monitorStandbys()
		before := w.cib
		n2.setting = parsed("")
		w.powerOff(n1)
		if w.holdElection(); w.primary != n2 {
			continue
		}
		n3.up, w.hosts[n3].recordIsCurrent = false, false
		for range 4 {
			w.commit()
			w.monitorPrimary()
			w.primary, w.hosts[n2].recordIsCurrent = nil, false
			w.holdElection()
		}
		w.powerOff(n2)
		w.cib, n1.up, n3.up, w.hosts[n1].on = before, true, true, true
		w.goOnThenRestoreRecordOf(n2)
		require.Empty(t, w.lost, "seed %d:\n%s", seed, strings.Join(w.story, "\n"))
	}
}

// goOnThenRestoreRecordOf lets the nodes that are up elect a primary and commit. Then that primary ends, and the
// cluster recovers after the record of m has come back.
func (w *lossyWorld) goOnThenRestoreRecordOf(m *machine) {
	for range 4 {
		w.holdElection()
		w.monitorPrimary()
		w.commit()
	}
	w.primary = nil
	w.recordInUse(m)
	w.recover()
}

// firstLoss returns the first seed, starting at from, with which a commit is lost.
func firstLoss(from uint64, keeping SyncMode, lacks ...safeguard) (seed uint64, found bool) {
	for seed := from; seed < from+100_000; seed++ {
		w := newLossyWorld(seed, keeping, lacks...)
		if w.play(lossySteps); w.lost != "" {
			return seed, true
		}
	}
	return 0, false
}

// An agent that trusts the CIB has none of the safeguards.
func TestCommitsAreLostWhereTheCIBIsTrusted(t *testing.T) {
	for _, keeping := range []SyncMode{Fixed, Strict, Prefer} {
		seed, found := firstLoss(0, keeping, safeguards...)
		require.True(t, found, "keeping %d", keeping)
		t.Logf("keeping %d: seed %d", keeping, seed)
	}
}

// losingSeeds are where the default run starts to search for a loss without each safeguard: seeds that the long form
// logs. If a change of the model makes them stale, the test still finds a loss, but takes longer.
var losingSeeds = map[safeguard]uint64{
	storesRecord: 24, storesVotes: 591, primaryVouches: 1293, beginsTerms: 1085, confirmsLoosened: 86680,
	informsMajority: 12829,
}

func TestEachSafeguardIsNeeded(t *testing.T) {
	for _, s := range safeguards {
		t.Run(string(s), func(t *testing.T) {
			t.Parallel()
			from := losingSeeds[s]
			if tiers.Full() {
				from = 0
			}
			seed, found := firstLoss(from, Prefer, s)
			require.True(t, found, "no commit is lost without it")
			w := newLossyWorld(seed, Prefer)
			w.play(lossySteps)
			require.Empty(t, w.lost, "seed %d loses a commit with all safeguards, too", seed)
			t.Logf("seed %d", seed)
		})
	}
}

func parsed(setting string) StandbyNames {
	s, err := ParseSynchronousStandbyNames(setting)
	if err != nil {
		panic(err)
	}
	return s
}
