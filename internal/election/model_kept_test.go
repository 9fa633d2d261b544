package election

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"pgsqlms/internal/wal"
)

// This file models a primary that manages its list of synchronous standbys, and may continue alone. A node's outdated
// knowledge can then lose data, so each has its own copy of the record on disk, and elections need quorum.

// keptList is the additional state of such a world.
type keptList struct {
	prefer  bool
	wish    SyncSpec
	records []*Record // all that there ever were
	epochs  []int     // the admin_epoch of the CIB that had each
	older   int       // how often a node has brought back an older one
}

// membership is a node's cluster membership, whether or not PostgreSQL runs there.
type membership struct {
	alive  bool
	met    bool // has seen all nodes since it was started: Corosync's wait_for_all
	knows  int  // the record that it has
	edited bool // its CIB was changed while it was away, more often than the others'
}

func newKeptWorld(t *rapid.T, prefer bool) *world {
	w := newWorld(t, false)
	wishes := []string{"", "", "ANY 2 (*)", "FIRST 2 (n3, *)", "FIRST 1 (n2, n1)"}
	w.kept = &keptList{prefer: prefer, wish: SyncSpec(parsed(rapid.SampledFrom(wishes).Draw(t, "wish")))}
	for _, m := range w.cluster() {
		m.node = membership{alive: true, met: true}
		others := w.kept.wish.Rule(m.name, without(w.nodes, m.name))
		m.setting = parsed(w.kept.wish.Setting(others))
	}
	w.publish((*Record)(nil).Promoted("n1", history(1), w.rule(w.primary)))
	return w
}

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
}

func parsed(setting string) StandbyNames {
	s, err := ParseSynchronousStandbyNames(setting)
	if err != nil {
		panic(err)
	}
	return s
}

// spread gives the record to every node that is up.
func (w *world) spread() {
	if w.kept == nil {
		return
	}
	epoch := 0
	if len(w.kept.epochs) > 0 {
		epoch = w.kept.epochs[w.latest()]
	}
	w.kept.records, w.kept.epochs = append(w.kept.records, w.record), append(w.kept.epochs, epoch)
	for _, m := range w.cluster() {
		if m.node.alive {
			m.node.knows = len(w.kept.records) - 1
		}
	}
}

// join powers a node on. All running nodes then agree on the record of the CIB that Pacemaker considers the newest.
func (w *world) join(m *machine) {
	if w.kept == nil {
		return
	}
	m.node.alive = true
	latest := w.latest()
	if own := m.node.knows; m.node.edited && own < latest && w.kept.epochs[own] == w.kept.epochs[latest] {
		latest, w.record, w.since = own, w.kept.records[own], 0
		w.kept.older++
	}
	m.node.edited = false
	for _, o := range w.cluster() {
		if o.node.alive {
			o.node.knows, o.node.met = latest, o.node.met || w.alive() == len(w.nodes)
		}
	}
}

// editAway has an absent node run by itself for a while, and change its CIB.
func (w *world) editAway(t *rapid.T) {
	pick(t, "edit", w.cluster(), func(m *machine) bool { return !m.node.alive }).node.edited = true
}

// raiseAdminEpoch raises admin_epoch on the nodes that are up.
func (w *world) raiseAdminEpoch() {
	if w.kept == nil {
		return
	}
	w.spread()
	w.kept.epochs[w.latest()]++
}

func (w *world) latest() (latest int) {
	for _, m := range w.cluster() {
		if m.node.alive {
			latest = max(latest, m.node.knows)
		}
	}
	return latest
}

func (w *world) alive() (n int) {
	for _, m := range w.cluster() {
		if m.node.alive {
			n++
		}
	}
	return n
}

func (w *world) quorate() bool {
	met := slices.ContainsFunc(w.cluster(), func(m *machine) bool { return m.node.alive && m.node.met })
	return w.alive()*2 > len(w.nodes) || len(w.nodes) == 2 && met
}

// usePresentRecord makes the election use the record of the nodes that are present.
func (w *world) usePresentRecord(t *rapid.T) {
	if w.kept == nil {
		return
	}
	if !w.quorate() {
		t.Skip("no quorum")
	}
	w.record = w.kept.records[w.latest()]
}

// stopStandby has Pacemaker stop PostgreSQL on a node that stays in the cluster.
func (w *world) stopStandby(t *rapid.T) {
	pick(t, "stop", w.cluster(), func(m *machine) bool { return m.up && m != w.primary }).up = false
}

// keepList is the primary's monitor. It may be killed after each step.
func (w *world) keepList(t *rapid.T) {
	if w.primary == nil || !w.quorate() {
		t.Skip("no primary")
	}
	p, record := w.primary, *w.record
	have, path := w.rule(p), historyOnDisk(p.disk)
	if !w.record.Describes(p.name, path) || len(w.record.Next) > 0 {
		record, w.since = w.record.Promoted(p.name, path, have), 0
	}
	flushed := map[string]wal.LSN{p.name: wal.LSN(len(p.disk))}
	c := StandbySet{Primary: p.name, Others: without(w.nodes, p.name), Spec: w.kept.wish, Prefer: w.kept.prefer, AwayNodesWillKnow: true, IsAlone: have.IsAlone()}
	for _, m := range w.cluster() {
		switch {
		case m == p:
		case !m.up:
			c.Away = append(c.Away, m.name)
		case startsWith(p.disk, m.disk):
			flushed[m.name] = wal.LSN(len(m.disk))
			if len(p.disk)-len(m.disk) < 2 {
				c.Streams = append(c.Streams, m.name)
			}
		}
	}
	if !have.IsAlone() {
		c.Listed = have.Of
	}
	want := c.Rule()
	kept, changed := record.Keep(have, want, w.since, flushed)
	if changed || record.Serial != w.record.Serial {
		w.publish(kept)
	}
	if have.Same(want) {
		if !changed && w.since == 0 {
			w.since = wal.LSN(len(p.disk))
		}
		return
	}
	w.since = 0
	if rapid.IntRange(0, 5).Draw(t, "killed before the setting is changed") > 0 {
		if have.Loosens(want) {
			w.raiseAdminEpoch()
		}
		p.setting = parsed(w.kept.wish.Setting(want))
		w.acknowledge()
	}
}

func (w *world) answer(t *rapid.T) {
	if w.primary == nil {
		t.Skip("no primary")
	}
	w.acknowledge()
}

func TestNoCommitIsLostWhereThePrimaryKeepsItsList(t *testing.T) {
	for name, prefer := range map[string]bool{"strict": false, "prefer": true} {
		t.Run(name, func(t *testing.T) {
			alone, older, elections, promotions, refusals := 0, 0, 0, 0, 0
			rapid.Check(t, func(t *rapid.T) {
				for range worldsInACheck {
					w := newKeptWorld(t, prefer)
					t.Repeat(map[string]func(*rapid.T){
						"write": w.write, "write more": w.write, "stream": w.stream, "stream more": w.stream, "answer": w.answer,
						"crash": w.crash, "lose the primary": w.losePrimary, "stop a standby": w.stopStandby,
						"start": w.start, "start another": w.start, "rebuild": w.rebuild, "edit a CIB that is away": w.editAway,
						"keep the list": w.keepList, "keep the list on": w.keepList, "keep it still": w.keepList,
						"elect": w.elect, "elect again": w.elect,
					})
					for _, r := range w.kept.records {
						if r.Sync[0].IsAlone() {
							alone++
						}
					}
					older += w.kept.older
					elections, promotions, refusals = elections+w.elections, promotions+w.promotions, refusals+w.refusals
				}
			})
			t.Logf("%d elections, %d promotions, %d refusals, alone %d times", elections, promotions, refusals, alone)
			require.NotZero(t, promotions)
			require.NotZero(t, refusals)
			require.NotZero(t, older)
			require.Equal(t, prefer, alone > 0)
		})
	}
}
