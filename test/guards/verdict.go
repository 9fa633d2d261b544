package guards

import (
	"fmt"
	"regexp"
	"strings"
)

// outcome is how one run of a test ended.
type outcome string

const (
	passed  outcome = "passes"
	failed  outcome = "fails"
	skipped outcome = "is skipped"
	missing outcome = "does not run"
	hung    outcome = "hangs"
	crashed outcome = "crashes"
)

var crashLine = regexp.MustCompile(`(?m)^\s*(panic|fatal error): |\[rapid\] panic after`)

// outcomeOf reads the verbose output of a test binary. A panic is not a failure: it mostly comes from a careless edit.
func outcomeOf(test, output string, exitedZero bool) outcome {
	reported := func(word string) bool { return strings.Contains(output, "--- "+word+": "+test+" (") }
	switch {
	case !exitedZero && strings.Contains(output, "panic: test timed out"):
		return hung
	case !exitedZero && crashLine.MatchString(output):
		return crashed
	case !exitedZero && reported("FAIL"):
		return failed
	case reported("SKIP"):
		return skipped
	case !exitedZero:
		return crashed
	case reported("PASS"):
		return passed
	}
	return missing
}

// run is one run of a test.
type run struct {
	outcome outcome
	output  string
}

// Verdict says whether a test proves a guard.
type Verdict struct {
	Guard   Guard
	Test    Test
	Problem string // empty if it does
	Output  string // of the run that decided
}

func judge(g Guard, t Test, with, without run) Verdict {
	v := Verdict{Guard: g, Test: t, Output: without.output}
	switch {
	case with.outcome != passed:
		v.Problem, v.Output = fmt.Sprintf("%s with the guard", with.outcome), with.output
	case without.outcome != failed:
		v.Problem = fmt.Sprintf("%s without the guard", without.outcome)
	case !strings.Contains(without.output, t.Says):
		v.Problem = fmt.Sprintf("fails without the guard, but does not say %q", t.Says)
	}
	return v
}
