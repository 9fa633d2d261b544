package faults

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestEditsFollowed(t *testing.T) {
	setting, rule := items[0], ruleFor("dba_1")
	for name, c := range map[string]struct {
		change   func(*Edits, *Reading)
		breach   string
		untested bool
		remarks  int
	}{
		"all is there":   {change: func(*Edits, *Reading) {}},
		"an older value": {change: func(_ *Edits, r *Reading) { r.found[setting] = "100" }, breach: `"100", expected "200"`},
		"a lost setting": {change: func(_ *Edits, r *Reading) { clear(r.found) }, breach: `"", expected "200"`},
		"a rule is back": {change: func(_ *Edits, r *Reading) { r.found[rule] = "md5" }, breach: `"md5", expected ""`},
		"no answer":      {change: func(_ *Edits, r *Reading) { r.err = errors.New("down") }, breach: "could not be read"},
		"slow":           {change: func(d *Edits, _ *Reading) { d.Slowest = 16 * time.Second }, remarks: 1},
		"no change":      {change: func(d *Edits, _ *Reading) { d.Made = 0 }, untested: true},
		"no check":       {change: func(d *Edits, _ *Reading) { d.Checked = 0 }, untested: true},
		"no end":         {change: func(d *Edits, _ *Reading) { d.Ended = false }, untested: true},
	} {
		e, a := good()
		e.Edits = Edits{Expected: true, Made: 9, NewPrimaries: 1, Checked: 1, Ended: true, Readings: []Reading{
			{Node: "n2", owed: values{setting: "200", rule: ""}, found: values{setting: "200"}},
		}}
		c.change(&e.Edits, &e.Edits.Readings[0])
		run := Run{Findings: Check(e, a)}
		f := run.Findings[len(run.Findings)-1]
		assert.Equal(t, c.untested, f.Untested, name)
		assert.Len(t, f.Remarks, c.remarks, name)
		if c.breach == "" {
			assert.Empty(t, f.Breaches, name)
		} else if assert.Len(t, f.Breaches, 1, name) {
			assert.Contains(t, f.Breaches[0].Text, c.breach, name)
			assert.Equal(t, OutcomeStale, run.Outcome(), name)
		}
		if _, text := (&Report{Runs: []Run{run}}).Breaches(); c.untested {
			assert.Contains(t, text, "I14 0 (not tested in 1 of 1 runs)", name)
		}
	}
}

func TestLateEditsThatAreOwed(t *testing.T) {
	l := lateEdit{edit: edit{ruleFor("late_1"), "md5"}, author: "n2"}
	has := values{l.item: l.value}
	assert.False(t, l.isOwed(map[string]values{"n1": {}, "n2": has}), "a lost primary may keep it as its own")
	assert.True(t, l.isOwed(map[string]values{"n1": has, "n2": has, "n3": {}}))
	d := editor{late: []lateEdit{l}, primary: "n2", due: map[string]bool{}}
	d.late[0].certain = true
	assert.True(t, d.late[0].isOwed(nil))
	d.noteOpened("n2")
	assert.False(t, d.late[0].isOwed(nil), "a restart may have come before the monitor")
	d.noteOpened("n3")
	d.noteOpened("n3")
	assert.Equal(t, map[string]bool{"n2": false, "n3": true}, d.due)
	assert.Equal(t, 1, d.NewPrimaries)
}

func TestDrawnEdits(t *testing.T) {
	removed := values{}
	for seed := range uint64(50) {
		plan, now, seen := DrawOverlapping(seed), values{}, map[edit]bool{}
		for round := range afterFaults + 1 {
			edits := plan.drawEdits(round, now)
			assert.Equal(t, edits, plan.drawEdits(round, now))
			for _, e := range edits {
				assert.NotEqual(t, now[e.item], e.value)
				assert.False(t, seen[e], "%v comes twice", e)
				assert.False(t, round != beforeTroubles && plan.isTemplated(e.file))
				if now[e.item], seen[e] = e.value, true; e.value == "" {
					removed[e.item] = ""
				}
			}
		}
	}
	assert.Len(t, removed, len(items))
}

func TestValueOfAnItem(t *testing.T) {
	assert.Equal(t, "7", items[0].valueIn("#geqo_generations = 0\ngeqo_generations = '7'\n"))
	assert.Equal(t, "md5, password",
		ruleFor("a").valueIn("host  all a 192.0.2.0/24 md5\nhost all a 192.0.2.0/24 password\n"))
}
