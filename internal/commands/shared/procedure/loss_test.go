package procedure

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
)

// lossyProcedure has a loss from one of its calls on.
type lossyProcedure struct {
	scriptedProcedure
	since string
}

func (p *lossyProcedure) Loss() string {
	if slices.Contains(p.calls, p.since) {
		return "the logical slot cdc"
	}
	return ""
}

func (p *lossyProcedure) Refuse(check diagnosis.Finding, _ string) {
	p.calls = append(p.calls, check.Check)
}

func TestALossNeedsItsOwnConsent(t *testing.T) {
	for name, c := range map[string]struct {
		a                     Consent
		since, answers, calls string
		questions             int
	}{
		"--yes":            {Consent{Yes: true}, "plan", "yes\nyes\n", "plan data loss show refused", 0},
		"and --dry-run":    {Consent{Yes: true, DryRun: true}, "plan", "", "plan data loss show refused", 0},
		"only --dry-run":   {Consent{DryRun: true}, "plan", "", "plan show dry run", 0},
		"both flags":       {Consent{Yes: true, AllowLoss: true}, "plan", "", "plan show execute", 0},
		"nothing is lost":  {Consent{Yes: true}, "", "", "plan show execute", 0},
		"the flag":         {Consent{AllowLoss: true}, "plan", "yes\n", "plan show recheck execute", 1},
		"one answer":       {Consent{}, "plan", "yes\n", "plan show declined", 2},
		"two answers":      {Consent{}, "plan", "yes\nyes\n", "plan show recheck execute", 2},
		"after the answer": {Consent{}, "recheck", "yes\nyes\n", "plan show recheck data loss refused", 1},
	} {
		var out bytes.Buffer
		p := &lossyProcedure{since: c.since}
		_, err := Run(t.Context(), &cli.Call{
			Stdin: strings.NewReader(c.answers), Stdout: &out, Output: cli.OutputText,
		}, c.a, p)
		require.NoError(t, err)
		assert.Equal(t, c.calls, strings.Join(p.calls, " "), name)
		assert.Equal(t, c.questions, strings.Count(out.String(), "yes or no:"), name)
		assert.Equal(t, c.questions == 2, strings.Contains(out.String(), "the logical slot cdc"), name)
	}
}
