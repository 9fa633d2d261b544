package setupcmd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
)

// runPlans confirms the first of the plans, and has the check after the confirmation find the last.
func runPlans(ctx context.Context, t *testing.T, plans ...[]plan.Step) (cli.ExitCode, string) {
	return runPlanner(ctx, t, func(context.Context) (plan.Plan, error) {
		steps := plans[0]
		plans = plans[len(plans)-1:]
		return plan.Plan{Steps: steps}, nil
	})
}

func runPlanner(
	ctx context.Context, t *testing.T, makePlan func(context.Context) (plan.Plan, error),
) (cli.ExitCode, string) {
	var out bytes.Buffer
	c := &cli.Call{
		Stdin: strings.NewReader("yes\n"), Stdout: &out, Name: "init", Output: cli.OutputText,
		Now: time.Now,
	}
	code, err := procedure.Run(ctx, c, procedure.Consent{}, newSetupProcedure(c, false, makePlan))
	require.NoError(t, err)
	return code, out.String()
}

func TestAnInterruptionDoesNotLeavePostgreSQLDown(t *testing.T) {
	for interruptedAt, want := range map[string]string{"prepare": "prepare", "stop": "prepare stop start"} {
		ctx, interrupt := context.WithCancel(t.Context())
		var done []string
		step := func(name string, down bool) plan.Step {
			return plan.Step{Text: name, Down: down, Do: func(ctx context.Context, _ newdata.Progress) error {
				err := ctx.Err()
				if done = append(done, name); name == interruptedAt {
					interrupt()
				}
				return err
			}}
		}
		code, said := runPlans(ctx, t, []plan.Step{
			step("prepare", false), step("stop", true), step("start", true), step("role", false),
		})
		assert.Equal(t, want, strings.Join(done, " "))
		assert.Equal(t, cli.ExitUnknown, code)
		assert.Contains(t, said, "interrupted after")
		interrupt()
	}
}

func TestStepsThatWereNotConfirmedAreNotRun(t *testing.T) {
	code, said := runPlans(t.Context(), t, []plan.Step{{Text: "keep"}}, []plan.Step{{Text: "clone"}})
	assert.Equal(t, cli.ExitWrong, code)
	assert.Contains(t, said, "other steps have become necessary")
}

func TestAWaitOfASetupEndsWithWhatIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		never := func(ctx context.Context) (missing, fatal error) {
			// the last check is cut short
			return cmp.Or(runner.Pause(ctx, 7*time.Second), errors.New("no node is promoted")), nil
		}
		p := newSetupProcedure(&cli.Call{Output: cli.OutputJSON, Now: time.Now}, false, nil)
		p.steps = []plan.Step{{Text: "wait", Until: never, Timeout: time.Minute, Down: true}, {Text: "role"}}
		p.v.Outcome = p.runSteps(t.Context())
		assert.Regexp(t, `failed at step 1, wait: not within 1 m.*: no node is promoted\nPostgreSQL may be down`,
			p.v.EndText(console.Style{Columns: 100}))
	})
}

func TestAWaitOfASetupGoesOnWhileItMakesHeadway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began, done := time.Now(), 0
		replays := func(ctx context.Context) (missing, fatal error) {
			if missing = runner.Pause(ctx, 40*time.Second); missing != nil || time.Since(began) > time.Hour {
				return missing, nil
			}
			return procedure.ErrNotYet, plan.Headway("further")
		}
		p := newSetupProcedure(&cli.Call{Output: cli.OutputJSON, Now: time.Now}, false, nil)
		require.NoError(t, p.runStep(t.Context(), plan.Step{Until: replays, Timeout: time.Minute,
			Do: plan.WithoutProgress(func(context.Context) error { done++; return nil })}))
		assert.Equal(t, 1, done)
	})
}

func TestOnlyARealRunOfASetupIsRemembered(t *testing.T) {
	for dryRun, want := range map[bool]procedure.Outcome{
		true: procedure.OutcomeNothing, false: procedure.OutcomeFailed,
	} {
		c := &cli.Call{Stdout: &bytes.Buffer{}, Output: cli.OutputJSON, Now: time.Now}
		p := newSetupProcedure(c, dryRun, func(context.Context) (plan.Plan, error) {
			return plan.Plan{Remember: func() error { return errors.New("the disk is full") }}, nil
		})
		_, err := procedure.Run(t.Context(), c, procedure.Consent{DryRun: dryRun}, p)
		require.NoError(t, err)
		assert.Equal(t, want, p.v.Outcome)
	}
}

func TestAForecastIsPlannedAgainAndMustHold(t *testing.T) {
	for later, want := range map[string]string{"restart": "create real", "delete": "create"} {
		var done []string
		step := func(text, name string) plan.Step {
			return plan.Step{Text: text, Do: plan.WithoutProgress(func(context.Context) error {
				done = append(done, name)
				return nil
			})}
		}
		runPlanner(t.Context(), t, func(context.Context) (plan.Plan, error) {
			if len(done) == 0 {
				return plan.Plan{Preparing: 1, Steps: []plan.Step{step("create", "create"), step("restart", "forecast")}}, nil
			}
			return plan.Plan{Steps: []plan.Step{step(later, "real")}}, nil
		})
		assert.Equal(t, want, strings.Join(done, " "))
	}
}

func TestAFailedForecastIsNotBlamedOnTheStepBefore(t *testing.T) {
	p := newSetupProcedure(&cli.Call{Output: cli.OutputJSON, Now: time.Now}, false,
		func(context.Context) (plan.Plan, error) { return plan.Plan{}, nil })
	p.steps, p.preparing = []plan.Step{{Text: "create", Remedy: "of the step"}, {Text: "restart"}}, 1
	assert.Equal(t, procedure.OutcomeFailed, p.runSteps(t.Context()))
	assert.Equal(t, "the checks before step 2: other steps have become necessary", p.v.Reason)
	assert.Equal(t, 1, p.v.StepsDone)
	assert.Empty(t, p.v.remedy)
}

func TestAnOpenEndedPlanGoesOnWithTheStepsThatAreThenKnown(t *testing.T) {
	var done []string
	step := func(text string) plan.Step {
		return plan.Step{Text: text, Do: plan.WithoutProgress(func(context.Context) error {
			done = append(done, text)
			return nil
		})}
	}
	var out strings.Builder
	p := newSetupProcedure(&cli.Call{Stdout: &out, Output: cli.OutputText, Now: time.Now}, false,
		func(context.Context) (plan.Plan, error) {
			return plan.Plan{Steps: []plan.Step{step("clone"), step("admit")}}, nil
		})
	p.steps, p.preparing, p.openEnded = []plan.Step{step("let in"), step("forecast")}, 1, true
	assert.Equal(t, procedure.OutcomeDone, p.runSteps(t.Context()))
	assert.Equal(t, []string{"let in", "clone", "admit"}, done)
}
