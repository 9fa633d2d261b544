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

// checkout is a repository with tools/test-full.sh and the parts a, b1 and b2. Each part notes that it has run, and b1
// then runs the variable B1.
type checkout struct {
	t   *testing.T
	dir string
}

const (
	threeParts = `#!/bin/sh
echo 'a echo a >>ran'
echo 'b1 echo b1 >>ran; eval "$B1"'
echo 'b2 echo b2 >>ran'
`
	commit = "git add . && git -c user.name=test -c user.email=test@example.com commit -qm change"
	runAll = "bash runner run ./parts"
)

func newCheckout(t *testing.T) checkout {
	c := checkout{t, t.TempDir()}
	files := map[string]string{
		"runner": read(t, "tools/test-full.sh"), "parts": threeParts, ".gitignore": "ran\ntest-out\n",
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
