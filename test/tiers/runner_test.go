package tiers

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// checkout is a repository with tools/run-parts.sh and the parts a, b1 and b2. Each part notes that it has run, and b1
// then runs the variable B1.
type checkout struct {
	t   *testing.T
	dir string
}

const (
	threeParts = `#!/bin/sh
echo 'a alone echo a >>ran'
echo 'b1 alone echo b1 >>ran; eval "$B1"'
echo 'b2 alone echo b2 >>ran'
`
	commit = "git add . && git -c user.name=test -c user.email=test@example.com commit -qm change"
	runAll = "bash runner run ./parts"
)

func newCheckout(t *testing.T) checkout { return checkoutWith(t, threeParts) }

// checkoutWith has another program that lists the parts.
func checkoutWith(t *testing.T, parts string) checkout {
	c := checkout{t, t.TempDir()}
	files := map[string]string{
		"runner": read(t, "tools/run-parts.sh"), "parts": parts, ".gitignore": "ran\ntest-out\n",
	}
	for name, text := range files {
		require.NoError(t, os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o755))
	}
	c.expect("git init -q && "+commit, 0, "")
	return c
}

// expect runs a script, checks its exit code and the parts that have run, and returns its output.
func (c checkout) expect(script string, code int, parts string) string {
	c.t.Helper()
	cmd := exec.Command("sh", "-c", ": >ran; "+script)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = c.dir, []string{"PATH=" + os.Getenv("PATH")}, &syscall.SysProcAttr{
		Setpgid: true,
	}
	out, err := cmd.CombinedOutput()
	require.Equal(c.t, code, cmd.ProcessState.ExitCode(), "%v\n%s", err, out)
	ran, err := os.ReadFile(filepath.Join(c.dir, "ran"))
	require.NoError(c.t, err)
	require.Equal(c.t, strings.Fields(parts), strings.Fields(string(ran)), "%s", out)
	return string(out)
}

func TestAFailedPartRunsAgainAndStaysInTheTable(t *testing.T) {
	c := newCheckout(t)
	out := c.expect("B1='echo the cause; false' "+runAll, 1, "a b1 b2")
	assert.Regexp(t, `(?s)the cause\n.*\nb1 +failed .*2 passed, 1 failed, 0 not run\n$`, out)
	assert.Regexp(t, `a +passed +\d+  from an earlier run\nb1 +passed +\d+  failures: 1`, c.expect(runAll, 0, "b1"))
	assert.Equal(t, "the cause\n", c.expect("cat test-out/*/b1.1.log", 0, ""))
	c.expect(runAll, 0, "")
}

func TestAnInterruptedRunContinues(t *testing.T) {
	for signal, code := range map[string]int{"TERM": 130, "KILL": -1} {
		c := newCheckout(t)
		c.expect("export B1='kill -"+signal+" $PPID $$'; exec "+runAll, code, "a b1")
		assert.Contains(t, c.expect("bash runner table ./parts", 1, ""), "1 passed, 0 failed, 2 not run")
		c.expect(runAll, 0, "b1 b2")
	}
}

func TestAnInterruptionEndsThePart(t *testing.T) {
	newCheckout(t).expect("export B1='kill $PPID; sleep 60; echo late >>ran'; exec "+runAll, 130, "a b1")
}

func TestAFailingFuzzTestDoesNotEndTheRun(t *testing.T) {
	newCheckout(t).expect("B1='mkdir -p p/testdata/fuzz/F; touch p/testdata/fuzz/F/1; false' "+runAll, 1, "a b1 b2")
}

func TestAShallowCloneIsRefused(t *testing.T) {
	assert.Contains(t, newCheckout(t).expect("git rev-parse HEAD >head; mv head .git/shallow; "+runAll, 2, ""),
		"is shallow")
}

func TestResultsBelongToTheirSources(t *testing.T) {
	c := newCheckout(t)
	for _, change := range []string{
		"true", "echo 1 >new", "echo 2 >new", commit, "echo 3 >new", "echo 4 >new", "rm new",
	} {
		c.expect(change+" && "+runAll+" a", 0, "a")
	}
	c.expect("git checkout -q new && "+runAll+" a", 0, "")
	assert.Contains(t, c.expect("B1='rm new' "+runAll, 2, "b1"), "the sources have changed")
	c.expect("git checkout -q new && "+runAll, 0, "b1 b2")
}

func TestPartsAreChosen(t *testing.T) {
	c := newCheckout(t)
	assert.Contains(t, c.expect(runAll+" a c", 2, ""), "no part matches c")
	assert.Contains(t, c.expect(runAll+" b2 'b*'", 0, "b2 b1"), "2 of 3 parts")
	c.expect("bash runner table ./parts", 1, "")
	c.expect("bash runner run false", 2, "")
}

func TestAPartRunsInFull(t *testing.T) {
	newCheckout(t).expect(`SCENARIOS=F2 B1='[ "$PGSQLMS_FULL,$SCENARIOS" = 1, ]' `+runAll, 0, "a b1 b2")
}

func TestOneRunAtATime(t *testing.T) {
	assert.Contains(t, newCheckout(t).expect("B1='"+runAll+" b2' "+runAll+" b1", 1, "b1"),
		"another run uses this checkout")
}

func TestTheTableHasTheTimeOfTheRun(t *testing.T) {
	c := newCheckout(t)
	assert.Regexp(t, `\nb2 +passed +\d+\nthis run +[1-9]\d* +\d+ min\n`, c.expect("B1='sleep 1' "+runAll, 0, "a b1 b2"))
	assert.NotContains(t, c.expect("bash runner table ./parts", 0, ""), "this run")
}

// checkoutOf has parts that are given as "NAME KIND COMMAND". A command may use "note WORD", and "after WORD", which
// waits for that note.
func checkoutOf(t *testing.T, parts ...string) checkout {
	const functions = `note() { echo $1 >>ran; }; ` +
		`after() { for _ in $(seq 1200); do grep -qx $1 ran && return; sleep 0.05; done; false; }; `
	list := ""
	for _, part := range parts {
		words := strings.SplitN(part, " ", 3)
		list += words[0] + " " + words[1] + " " + functions + words[2] + "\n"
	}
	return checkoutWith(t, "#!/bin/sh\ncat <<'END'\n"+list+"END\n")
}

// The long part ends only after two others have used the second lane in turn. Each pause gives a part that begins too
// early the time to show.
func TestPartsRunBesideEachOther(t *testing.T) {
	c := checkoutOf(t,
		"first alone sleep 0.3; note first",
		"long beside note long-$PGSQLMS_LAB; after next-my1 && sleep 0.3 && note long-ends",
		"short beside after long-my0; sleep 0.3; note short-$PGSQLMS_LAB; false",
		"next beside note next-$PGSQLMS_LAB",
		"last alone note last")
	assert.Regexp(t, `\nlong +passed .*\nshort +failed .*\nnext +passed `,
		c.expect("PGSQLMS_LAB=my "+runAll, 1, "first long-my0 short-my1 next-my1 long-ends last"))
}

func TestLabJobsLimitsTheLanes(t *testing.T) {
	c := checkoutOf(t, "a beside sleep 0.3; note a$PGSQLMS_LAB", "b beside note b$PGSQLMS_LAB")
	assert.Contains(t, c.expect("LAB_JOBS=0 "+runAll, 2, ""), "expected 1 to 9")
	c.expect("LAB_JOBS=1 "+runAll, 0, "a b")
}

func TestTheEndOfARunEndsAllLanes(t *testing.T) {
	const waits = "a beside trap 'note ended; exit' TERM; note a; after nothing"
	checkoutOf(t, waits, "b beside after a; kill $PPID; after nothing").expect("exec "+runAll, 130, "a ended")
	assert.Contains(t, checkoutOf(t, waits, "b beside after a; touch new").expect(runAll, 2, "a ended"),
		"the sources have changed")
}
