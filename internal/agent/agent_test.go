package agent

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// The action blocks forever and ignores its deadline, as a system call on hung storage does.
func TestActionThatDoesNotReturn(t *testing.T) {
	const said = "gave up after its timeout of 400ms: the operating system did not answer"
	for name, want := range map[string]struct {
		code ocf.ExitCode
		says string
	}{
		metadata.Stop:   {ocf.ErrGeneric, "ocf-exit-reason:stop " + said + "; to do: "},
		metadata.Notify: {ocf.Success, "WARNING: notify " + said + "\n"},
	} {
		t.Run(name, func(t *testing.T) {
			instead(t, name, func(*agent, context.Context) (ocf.ExitCode, error) { select {} })
			var stderr bytes.Buffer
			began := time.Now()
			code := Run(t.Context(), Process{
				Args: []string{name}, Stderr: &stderr, Started: began,
				Environ: []string{
					"OCF_RESKEY_CRM_meta_timeout=400", "OCF_RESKEY_pgdata=" + t.TempDir(),
					"OCF_RESKEY_CRM_meta_notify_type=pre", "OCF_RESKEY_CRM_meta_notify_operation=start",
				},
			})
			assert.Equal(t, want.code, code)
			assert.Contains(t, stderr.String(), want.says)
			assert.GreaterOrEqual(t, time.Since(began), 360*time.Millisecond, "before its deadline")
			assert.Less(t, time.Since(began), 10*time.Second)
		})
	}
}

// actionsOn returns the actions for the parts of a test's agent.
func actionsOn(parts *assembly.Parts) *agent {
	parts.LimitsOf = limitsOf
	return &agent{parts}
}
