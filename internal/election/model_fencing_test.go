package election

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"pgsqlms/internal/pg/wal"
)

// lyingWorld models fencing that falsely reports success: the old primary was given up, but still runs. Its clients
// write, and standbys receive its WAL during and after an election. The only protection is that a node which has voted
// receives nothing more from it until the vote is withdrawn.
type lyingWorld struct {
	*world
	ghost *machine
	voted map[*machine]bool
	keeps bool // whether a vote stops the node from receiving

	written int // bytes that the old primary acknowledged after its supposed fencing
}

// reportFenced reports the primary as fenced, although it still runs.
func (w *lyingWorld) reportFenced(t *rapid.T) {
	if w.primary == nil || w.ghost != nil {
		t.Skip("no primary, or one that is given up already")
	}
	w.ghost, w.truth, w.primary = w.primary, w.primary.disk, nil
}

// powerOffOldPrimary finally powers the old primary off. What only it has written stays on its disk.
func (w *lyingWorld) powerOffOldPrimary(t *rapid.T) {
	if w.ghost == nil {
		t.Skip("nobody to die")
	}
	w.ghost.up = false
	w.ghost = nil
}

// writeOnOldPrimary has clients write to the old primary, and any standby still connected to it receive that.
func (w *lyingWorld) writeOnOldPrimary(t *rapid.T) {
	if w.ghost == nil {
		t.Skip("it is dead")
	}
	g := w.ghost
	w.writes(g, g.disk[len(g.disk)-1].timeline)
	for _, m := range w.machines {
		listens := m != g && m != w.primary && m.up && startsWith(g.disk, m.disk) && (!w.keeps || !w.voted[m])
		if listens && rapid.Bool().Draw(t, m.name+" receives") {
			m.disk, m.lastSent = slices.Clone(g.disk), len(g.disk)
		}
	}
	if w.primary == nil {
		w.truth = g.disk
	}
	before := len(w.acked)
	w.acknowledgeBy(g)
	w.written += len(w.acked) - before
	w.losesNothing(t)
}

// acknowledgeBy is acknowledge for a server that Pacemaker does not consider the primary.
func (w *lyingWorld) acknowledgeBy(m *machine) {
	now := w.primary
	w.primary = m
	w.acknowledge()
	w.primary = now
}

func (w *lyingWorld) losesNothing(t *rapid.T) {
	if w.primary == nil {
		return
	}
	for id := range w.acked {
		has := slices.ContainsFunc(w.primary.disk, func(b stored) bool { return b.id == id })
		require.True(t, has, "%s is the primary, and lacks byte %d, which was acknowledged\n%s", w.primary.name, id,
			w.picture(Question{}))
	}
}

// elect has the running nodes vote in turn, while the old primary continues between the votes.
func (w *lyingWorld) elect(t *rapid.T) {
	if w.primary != nil {
		t.Skip("there is a primary")
	}
	votes := func(m *machine) bool { return m.up && m != w.ghost }
	if !slices.ContainsFunc(w.cluster(), votes) { // otherwise too few actions remain possible
		w.start(t)
		return
	}
	candidate := pick(t, "ask", w.cluster(), votes)
	q := Question{Record: w.record, Guard: true}
	for _, m := range w.cluster() {
		if m != candidate && (!votes(m) || rapid.IntRange(0, 3).Draw(t, m.name+" is silent") == 0) {
			continue
		}
		w.voted[m] = true
		if v := w.vote(m); m == candidate {
			q.Candidate = v
		} else {
			q.Others = append(q.Others, v)
		}
		if w.ghost != nil {
			w.writeOnOldPrimary(t)
		}
	}
	o := Decide(q)
	w.elections++
	if o.Winner == "" {
		w.refusals++
		clear(w.voted) // the votes were withdrawn
		return
	}
	w.promotions++
	m := w.node(o.Winner)
	r := w.record.Promoting(w.vote(m), w.rule(m))
	require.NotZero(t, r)
	w.record, w.truth = w.published(r), m.disk
	w.writes(m, w.newTimeline(m))
	w.primary, w.since = m, 0
	w.losesNothing(t)
	w.monitor(t)
}

// start brings back a node, which has forgotten its vote.
func (w *lyingWorld) start(t *rapid.T) {
	m := pick(t, "start", w.cluster(), func(m *machine) bool { return !m.up })
	m.up = true
	delete(w.voted, m)
}

func playLyingWorld(t *rapid.T, keeps bool) *lyingWorld {
	w := &lyingWorld{world: newWorld(t, false), voted: map[*machine]bool{}, keeps: keeps}
	for _, m := range w.machines { // one fixed setting: turning synchronous replication off would end the guarantee
		m.setting = w.primary.setting
	}
	w.record = w.published((*Record)(nil).Promoted("n1", wal.History{Timeline: 1}, w.rule(w.primary)))
	t.Repeat(map[string]func(*rapid.T){
		"write": w.write, "stream": w.stream, "stream more": w.stream, "monitor": w.monitor,
		"lie": w.reportFenced, "haunt": w.writeOnOldPrimary, "haunt more": w.writeOnOldPrimary,
		"die": w.powerOffOldPrimary, "start": w.start, "elect": w.elect, "elect again": w.elect,
	})
	return w
}

// No commit that anybody acknowledged is lost, though the old primary lives on after its fencing.
func TestNothingIsLostWhereFencingLies(t *testing.T) {
	var promotions, written int
	rapid.Check(t, func(t *rapid.T) {
		for range worldsInACheck {
			w := playLyingWorld(t, true)
			promotions, written = promotions+w.promotions, written+w.written
		}
	})
	t.Logf("%d promotions beside an old primary that acknowledged %d bytes", promotions, written)
	require.NotZero(t, promotions)
	require.NotZero(t, written)
}
