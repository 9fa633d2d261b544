package operator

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

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	pgrejoin "pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/setup"
)

// runPlans confirms the first of the plans, and has the check after the confirmation find the last.
func runPlans(ctx context.Context, t *testing.T, plans ...[]setup.Step) (ExitCode, string) {
	var out bytes.Buffer
	c := &call{Process: Process{Stdin: strings.NewReader("yes\n"), Stdout: &out}, name: "init", output: outputText, now: time.Now}
	code, err := runProcedure(ctx, c, consent{}, newSetupProcedure(c, false, func(context.Context) (setup.Plan, error) {
		steps := plans[0]
		plans = plans[len(plans)-1:]
		return setup.Plan{Steps: steps}, nil
	}))
	require.NoError(t, err)
	return code, out.String()
}

func TestAnInterruptionDoesNotLeavePostgreSQLDown(t *testing.T) {
	for interruptedAt, want := range map[string]string{"prepare": "prepare", "stop": "prepare stop start"} {
		ctx, interrupt := context.WithCancel(t.Context())
		var done []string
		step := func(name string, down bool) setup.Step {
			return setup.Step{Text: name, Down: down, Do: func(ctx context.Context, _ pgrejoin.Progress) error {
				err := ctx.Err()
				if done = append(done, name); name == interruptedAt {
					interrupt()
				}
				return err
			}}
		}
		code, said := runPlans(ctx, t, []setup.Step{step("prepare", false), step("stop", true), step("start", true), step("role", false)})
		assert.Equal(t, want, strings.Join(done, " "))
		assert.Equal(t, ExitUnknown, code)
		assert.Contains(t, said, "interrupted after")
		interrupt()
	}
}

func TestStepsThatWereNotConfirmedAreNotRun(t *testing.T) {
	code, said := runPlans(t.Context(), t, []setup.Step{{Text: "keep"}}, []setup.Step{{Text: "clone"}})
	assert.Equal(t, ExitWrong, code)
	assert.Contains(t, said, "other steps have become necessary")
}

func TestAWaitOfASetupEndsWithWhatIsMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		never := func(ctx context.Context) (missing, fatal error) {
			return cmp.Or(command.Pause(ctx, 7*time.Second), errors.New("no node is promoted")), nil // the last check is cut short
		}
		p := newSetupProcedure(&call{output: outputJSON, now: time.Now}, false, nil)
		p.steps = []setup.Step{{Text: "wait", Until: never, Timeout: time.Minute, Down: true}, {Text: "role"}}
		p.v.Outcome = p.runSteps(t.Context())
		assert.Regexp(t, `failed at step 1, wait: not within 1 m.*: no node is promoted\nPostgreSQL may be down`, p.v.endText(console.Style{Columns: 100}))
	})
}

func TestBadFlagsOfASetupAreUsageErrors(t *testing.T) {
	for _, line := range []string{
		"init --virtual-ip 192.0.2.10/24", "init --virtual-ip 127.0.0.1", "init --virtual-ip db", "init --pgdata data", "init --pgdata /",
		"init --sync yes", "init --repair on", "init --resource a/b", "init --resource 1st", "init --clients 192.0.2.0", "join --user=",
		"join --password-file /dev/null", "join --password-file /nonexistent", "join n2",
	} {
		var stderr bytes.Buffer
		args := append(strings.Fields(line), "--dry-run")
		code := Run(t.Context(), Process{Args: args, Environ: []string{"HA_SBIN_DIR=" + t.TempDir()}, Stdout: &stderr, Stderr: &stderr})
		assert.Equal(t, ExitUsage, code, "%s: %s", line, &stderr)
	}
}

func TestOnlyARealRunOfASetupIsRemembered(t *testing.T) {
	for dryRun, want := range map[bool]outcome{true: outcomeNothing, false: outcomeFailed} {
		c := &call{Process: Process{Stdout: &bytes.Buffer{}}, output: outputJSON, now: time.Now}
		p := newSetupProcedure(c, dryRun, func(context.Context) (setup.Plan, error) {
			return setup.Plan{Remember: func() error { return errors.New("the disk is full") }}, nil
		})
		_, err := runProcedure(t.Context(), c, consent{dryRun: dryRun}, p)
		require.NoError(t, err)
		assert.Equal(t, want, p.v.Outcome)
	}
}
