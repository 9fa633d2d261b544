package procedure

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/text/console"
)

// scriptedProcedure returns given results, and records which of its methods are called.
type scriptedProcedure struct {
	planned, rechecked  Outcome
	planErr, recheckErr error
	difference          string
	checks              diagnosis.Findings // of the second plan
	calls               []string
	Summary
}

func (p *scriptedProcedure) Plan(context.Context) (Outcome, error) {
	if len(p.calls) > 0 {
		p.calls = append(p.calls, "recheck")
		return p.rechecked, p.recheckErr
	}
	p.calls = append(p.calls, "plan")
	return p.planned, p.planErr
}

func (p *scriptedProcedure) View() View                   { return p }
func (p *scriptedProcedure) Findings() diagnosis.Findings { return p.checks }
func (p *scriptedProcedure) Agree() Difference            { return func(Outcome) string { return p.difference } }
func (p *scriptedProcedure) EndText(console.Style) string { return "" }
func (p *scriptedProcedure) Conclude()                    { p.calls = append(p.calls, string(p.Outcome)) }

func (p *scriptedProcedure) PlanText(console.Style) string {
	p.calls = append(p.calls, "show")
	return ""
}

func (p *scriptedProcedure) Execute(context.Context) (cli.ExitCode, error) {
	p.calls = append(p.calls, "execute")
	return cli.ExitWell, nil
}

// A plan is executed only with --yes, or after a confirmation and a second check.
func TestProcedureSteps(t *testing.T) {
	broken, yes := errors.New("broken"), Consent{Yes: true}
	for name, c := range map[string]struct {
		p      scriptedProcedure
		a      Consent
		answer string
		calls  string
		code   cli.ExitCode
		err    string
		reason string
	}{
		"--yes":         {a: yes, calls: "plan show execute"},
		"confirmed":     {answer: "yes", calls: "plan show recheck execute"},
		"declined":      {answer: "no", calls: "plan show declined", code: cli.ExitUnknown},
		"dry run":       {a: Consent{Yes: true, DryRun: true}, calls: "plan show dry run"},
		"nothing to do": {p: scriptedProcedure{planned: OutcomeNothing}, a: yes, calls: "plan nothing"},
		"and --verbose": {p: scriptedProcedure{planned: OutcomeNothing}, a: Consent{Verbose: true},
			calls: "plan show nothing"},
		"refused": {p: scriptedProcedure{planned: OutcomeRefused}, a: Consent{DryRun: true},
			calls: "plan show refused", code: cli.ExitWrong},
		"failed": {p: scriptedProcedure{planned: OutcomeFailed}, a: yes, calls: "plan failed",
			code: cli.ExitUnknown},
		"no plan": {p: scriptedProcedure{planErr: broken}, a: yes, calls: "plan", code: cli.ExitUnknown,
			err: "broken"},
		"changed": {p: scriptedProcedure{rechecked: OutcomeRefused}, answer: "yes",
			calls: "plan show recheck refused", code: cli.ExitWrong},
		"another plan": {p: scriptedProcedure{difference: "another target"}, answer: "yes",
			calls: "plan show recheck refused", code: cli.ExitWrong, reason: "another target"},
		"a new error": {
			p: scriptedProcedure{
				rechecked: OutcomeRefused, checks: diagnosis.Findings{{Level: diagnosis.LevelError, Found: "no quorum"}},
			},
			answer: "yes", calls: "plan show recheck refused", code: cli.ExitWrong,
			reason: "since you were asked, no quorum",
		},
		"no second plan": {
			p: scriptedProcedure{recheckErr: broken}, answer: "yes", calls: "plan show recheck", code: cli.ExitUnknown,
			err: "broken; nothing was done",
		},
		"interrupted": {
			p: scriptedProcedure{recheckErr: ErrNothingDone}, answer: "yes", calls: "plan show recheck",
			code: cli.ExitUnknown, err: ErrNothingDone.Error(),
		},
	} {
		terminal := &cli.Call{
			Stdin: strings.NewReader(c.answer + "\n"), Stdout: &bytes.Buffer{},
			Output: cli.OutputText,
		}
		code, err := Run(t.Context(), terminal, c.a, &c.p)
		require.Equal(t, c.calls, strings.Join(c.p.calls, " "), name)
		require.Equal(t, c.code, code, name)
		require.Equal(t, c.reason, c.p.Reason, name)
		require.Equal(t, c.err, console.FirstLine(err), name)
	}
}

func TestAwait(t *testing.T) {
	const bound = 10*PollInterval + PollInterval/2
	broken := errors.New("broken")
	for name, c := range map[string]struct {
		third, missing, fatal error // what is missing from the third check on, and the results
		took                  time.Duration
	}{
		"holds":     {nil, nil, nil, 2 * PollInterval},
		"fails":     {ErrNotYet, nil, broken, 2 * PollInterval},
		"times out": {broken, broken, nil, bound},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, began, checks := NewRunner(nil), time.Now(), 0
			missing, fatal := r.Await(t.Context(), bound, func(context.Context) (missing, fatal error) {
				if checks++; checks < 3 {
					return ErrNotYet, nil
				}
				return c.third, c.fatal
			})
			require.Equal(t, c.missing, missing, name)
			require.Equal(t, c.fatal, fatal, name)
			require.Equal(t, c.took, time.Since(began), name)
		})
	}
}

func TestOnlyYesConfirms(t *testing.T) {
	for text, want := range map[string]bool{
		"yes\n": true, "Y\n": true, "no\n": false, "\n": false, "": false, "yess\n": false,
	} {
		c := &cli.Call{Stdin: strings.NewReader(text), Stdout: &bytes.Buffer{}}
		require.Equal(t, want, confirmed(t.Context(), c, ""), text)
	}
}
