package guards

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var anyKey = Edit{"door/door.go", "Opens", `{ return false }`, "{}"}

func newTestProver(t *testing.T, guards ...Guard) (*Prover, error) {
	root, err := filepath.Abs("testdata/checkout")
	require.NoError(t, err)
	return NewProver(root, t.TempDir(), guards)
}

func TestOnlyAFailureProvesAGuard(t *testing.T) {
	const fails = "TestWrongKey/fails_(really)"
	harmless, noTurn := Edit{anyKey.File, "Opens", "right", "other"}, Edit{anyKey.File, "Lock.Turn", "l.turns++", ""}
	var guards []Guard
	want, got := map[string]string{}, map[string]string{}
	add := func(name, test, says, problem string, edits ...Edit) {
		guards = append(guards, Guard{Name: name, Edits: edits, Tests: []Test{{"door", test, says}}})
		want[name] = problem
	}
	add("proven", fails, "it opens", "", anyKey)
	add("several-edits", fails, "", "", anyKey, noTurn, harmless)
	add("method", "TestTurn", "0 turns", "", noTurn)
	add("program", "TestProgram", "it prints true", "", anyKey)
	add("needless", fails, "", "passes without the guard", harmless)
	add("other-failure", fails, "jams", `fails without the guard, but does not say "jams"`, anyKey)
	add("untested", "TestWrongKey/ignores", "", "passes without the guard", anyKey)
	add("skip", "TestWrongKey/skips", "", "is skipped without the guard", anyKey)
	add("panic", "TestWrongKey/panics", "", "crashes without the guard", anyKey)
	add("exit", "TestWrongKey/exits", "", "crashes without the guard", anyKey)
	add("unmatched", "TestWrongKey/fails", "", "does not run with the guard", anyKey)
	add("broken", "TestBroken", "", "fails with the guard", anyKey)

	p, err := newTestProver(t, guards...)
	require.NoError(t, err)
	require.NoError(t, p.Prove(t.Context(), 2, time.Hour, func(v Verdict) { got[v.Guard.Name] = v.Problem }))
	assert.Equal(t, want, got)

	hang := p.run(t.Context(), &trial{suite: suite{dir: "door"}, name: "TestWrongKey/hangs"}, "proven",
		time.Millisecond)
	assert.Equal(t, "hangs without the guard", judge(Guard{}, Test{}, run{outcome: passed}, hang).Problem)
}

func TestAWrongEntryIsAnError(t *testing.T) {
	for want, c := range map[string]struct{ function, old, new, test string }{
		"0 functions are named Door.Turn": {"Door.Turn", "++", "--", "TestTurn"},
		`contains "turns" 0 times`:        {"Opens", "turns", "", "TestTurn"},
		`contains "return" 2 times`:       {"Opens", "return", "", "TestTurn"},
		"door has no test TestTur":        {"Turn", "++", "--", "TestTur"},
		"without-wrong:":                  {"Turn", "turns", "undefined", "TestTurn"}, // the compiler's message
	} {
		p, err := newTestProver(t, Guard{
			Name: "wrong", Edits: []Edit{{anyKey.File, c.function, c.old, c.new}},
			Tests: []Test{{Dir: "door", Name: c.test}},
		})
		if err == nil {
			err = p.Prove(t.Context(), 1, time.Hour, func(Verdict) { assert.Fail(t, "there is a verdict", want) })
		}
		assert.ErrorContains(t, err, want)
	}
}
