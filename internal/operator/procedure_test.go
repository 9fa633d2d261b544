package operator

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/console"
)

// scriptedProcedure returns given results, and records which of its methods are called.
type scriptedProcedure struct {
	planned, rechecked  outcome
	planErr, recheckErr error
	calls               []string
}

func (p *scriptedProcedure) plan(context.Context) (outcome, error) {
	p.calls = append(p.calls, "plan")
	return p.planned, p.planErr
}

func (p *scriptedProcedure) planText(console.Style) string {
	p.calls = append(p.calls, "show")
	return ""
}

func (p *scriptedProcedure) recheck(context.Context) (outcome, error) {
	p.calls = append(p.calls, "recheck")
	return p.rechecked, p.recheckErr
}

func (p *scriptedProcedure) execute(context.Context) (ExitCode, error) {
	p.calls = append(p.calls, "execute")
	return ExitWell, nil
}

func (p *scriptedProcedure) end(o outcome) (ExitCode, error) {
	p.calls = append(p.calls, string(o))
	return o.exitCode(), nil
}

// A plan is executed only with --yes, or after a confirmation and a second check.
func TestProcedureSteps(t *testing.T) {
	broken, yes := errors.New("broken"), consent{yes: true}
	for name, c := range map[string]struct {
		p      scriptedProcedure
		a      consent
		answer string
		calls  string
		code   ExitCode
		err    string
	}{
		"--yes":         {a: yes, calls: "plan show execute"},
		"confirmed":     {answer: "yes", calls: "plan show recheck execute"},
		"declined":      {answer: "no", calls: "plan show declined", code: ExitUnknown},
		"dry run":       {a: consent{yes: true, dryRun: true}, calls: "plan show dry run"},
		"nothing to do": {p: scriptedProcedure{planned: outcomeNothing}, a: yes, calls: "plan show nothing"},
		"refused":       {p: scriptedProcedure{planned: outcomeRefused}, a: consent{dryRun: true}, calls: "plan show refused", code: ExitWrong},
		"failed":        {p: scriptedProcedure{planned: outcomeFailed}, a: yes, calls: "plan failed", code: ExitUnknown},
		"no plan":       {p: scriptedProcedure{planErr: broken}, a: yes, calls: "plan", code: ExitUnknown, err: "broken"},
		"changed":       {p: scriptedProcedure{rechecked: outcomeRefused}, answer: "yes", calls: "plan show recheck refused", code: ExitWrong},
		"no second plan": {
			p: scriptedProcedure{recheckErr: broken}, answer: "yes", calls: "plan show recheck", code: ExitUnknown, err: "broken; nothing was done",
		},
		"interrupted": {
			p: scriptedProcedure{recheckErr: errNothingDone}, answer: "yes", calls: "plan show recheck", code: ExitUnknown, err: errNothingDone.Error(),
		},
	} {
		terminal := &call{Process: Process{Stdin: strings.NewReader(c.answer + "\n"), Stdout: &bytes.Buffer{}}, output: outputText}
		code, err := runProcedure(t.Context(), terminal, c.a, &c.p)
		require.Equal(t, c.calls, strings.Join(c.p.calls, " "), name)
		require.Equal(t, c.code, code, name)
		require.Equal(t, c.err, console.FirstLine(err), name)
	}
}

func TestAwait(t *testing.T) {
	const bound = 10*pollInterval + pollInterval/2
	broken := errors.New("broken")
	for name, c := range map[string]struct {
		third, missing, fatal error // what is missing from the third check on, and the results
		took                  time.Duration
	}{
		"holds":     {nil, nil, nil, 2 * pollInterval},
		"fails":     {errNotYet, nil, broken, 2 * pollInterval},
		"times out": {broken, broken, nil, bound},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, began, checks := newRunner(nil), time.Now(), 0
			missing, fatal := r.await(t.Context(), bound, func(context.Context) (missing, fatal error) {
				if checks++; checks < 3 {
					return errNotYet, nil
				}
				return c.third, c.fatal
			})
			require.Equal(t, c.missing, missing, name)
			require.Equal(t, c.fatal, fatal, name)
			require.Equal(t, c.took, time.Since(began), name)
		})
	}
}
