package agent

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// instead replaces an action for one test.
func instead(t *testing.T, name string, do actionFunc) {
	t.Helper()
	was := actions[name]
	actions[name] = do
	t.Cleanup(func() { actions[name] = was })
}

// outOfRange is an error in the agent itself.
func (a *agent) outOfRange(context.Context) (ocf.ExitCode, error) {
	return ocf.ExitCode(a.Req.Action[len(a.Req.Action)]), nil
}

// A panic is a failure (1), and not the runtime's 2, which bans the node.
func TestPanicOfAnAction(t *testing.T) {
	for name, want := range map[string]struct {
		code ocf.ExitCode
		says string
	}{
		metadata.Monitor: {ocf.ErrGeneric,
			"ocf-exit-reason:a bug in the agent: runtime error: index out of range [7] with length 7; to do: "},
		metadata.Notify: {ocf.Success,
			"WARNING: a bug in the agent: runtime error: index out of range [6] with length 6\n"},
	} {
		instead(t, name, (*agent).outOfRange)
		var stderr bytes.Buffer
		code := Run(t.Context(), Process{
			Args: []string{name}, Stderr: &stderr, Started: time.Now(), Environ: []string{
				"OCF_RESKEY_pgdata=" + t.TempDir(), "OCF_RESKEY_CRM_meta_notify_type=pre",
				"OCF_RESKEY_CRM_meta_notify_operation=start",
			},
		})
		assert.Equal(t, want.code, code)
		assert.Contains(t, stderr.String(), want.says)
		assert.Contains(t, stderr.String(), "agent.(*agent).outOfRange(", "the stack")
	}
}

// A panic outside the action's goroutine ends the process with a signal. The test runs itself in a child process for
// that.
func TestPanicBesideAnAction(t *testing.T) {
	const lost = "PGSQLMS_TEST_PANIC"
	if os.Getenv(lost) != "" {
		require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{}))
		instead(t, metadata.Monitor, func(*agent, context.Context) (ocf.ExitCode, error) {
			return ocf.Success, parallel.Each([]string{"n1"}, func(string) error { panic("beside") })
		})
		Run(t.Context(), Process{
			Args: []string{metadata.Monitor}, Stderr: os.Stderr, Started: time.Now(),
			Environ: []string{"OCF_RESKEY_pgdata=" + t.TempDir()},
		})
		return
	}
	helper := exec.Command("/proc/self/exe", "-test.run", "^TestPanicBesideAnAction$")
	helper.Env = append(os.Environ(), lost+"=1")
	out, err := helper.CombinedOutput()
	var ended *exec.ExitError
	require.True(t, errors.As(err, &ended), "%v: %s", err, out)
	status, ok := ended.Sys().(syscall.WaitStatus)
	require.True(t, ok)
	assert.Equal(t, syscall.SIGABRT, status.Signal(), "%v", ended)
	assert.Contains(t, string(out), "panic: beside")
}
