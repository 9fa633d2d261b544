package drill

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
)

// Lines of Pacemaker's log. $tag is that of the request.
const (
	logNotRun   = "error: Operation 'reboot' targeting n1 using fence-n1 could not be executed | call 2 from x.$tag.7\n"
	logWatchdog = "notice: Self-fencing (reboot) by n1 for stonith_admin.$tag.7 assumed complete | id=5e1c\n"
	logResult   = "notice: Operation 'reboot' targeting n1 by n2 for stonith_admin.$tag.7@n2: OK (complete)\n"
)

// The time proves nothing: a working BMC can take just as long as the wait for the watchdog.
func TestWhatHasResetANode(t *testing.T) {
	f := healthy(t, func(f *survey.Survey) {
		f.CIB.Properties["have-watchdog"], f.CIB.Properties["stonith-watchdog-timeout"] = "true", "1"
		f.CIB.FenceDevices = []crm.FenceDevice{{Name: "fence-n1", Agent: "fence_ipmilan"}}
	})
	earlier := strings.ReplaceAll(logWatchdog+logResult, "$tag", "drill-EARLIER")
	for name, c := range map[string]struct {
		delegate, log string
		want          error
		unknown       bool
	}{
		"a device on another node": {delegate: "n3"},
		"a device on this node":    {delegate: "n2", log: earlier + logResult},
		"the watchdog":             {delegate: "n2", log: logNotRun + logWatchdog + logResult, want: errFallback},
		"nothing is logged":        {delegate: "n2", log: earlier, unknown: true},
	} {
		w := commandtest.NewFakeCluster(t)
		w.Tool("stonith_admin", `for tag; do :; done
cat >"$d/log" <<END
`+c.log+`END
cat >"$d/now.mon" <<END
<pacemaker-result><fence_history>
<fence_event action="reboot" target="n1" client="stonith_admin.$tag.7" origin="n2" status="success"
	delegate="`+c.delegate+`"/>
<fence_event action="reboot" target="n1" client="stonith_admin.6" origin="n2" status="success" delegate="n3"/>
</fence_history></pacemaker-result>
END`)
		r := &driller{
			Runner: procedure.NewRunner(w.Call), s: survey.NewSurveyor(w.Call.Environ, ""),
			o: options{wait: time.Minute}, pacemakerLog: filepath.Join(w.Dir, "log"),
		}
		result := Result{Passed: true}
		err := r.resetByDevice(t.Context(), f.Diagnosis, &result, func(context.Context) bool { return false })
		require.ErrorIs(t, err, c.want, name)
		v := View{Outcome: procedure.OutcomeDone, Steps: []Result{result}}
		assert.Equal(t, c.unknown, strings.Contains(v.verdict(), "not known whether fence-n1"), name)
	}
}

// lines passes on each write.
type lines chan string

func (l lines) Write(b []byte) (int, error) { l <- string(b); return len(b), nil }

func TestCtrlCIsAnsweredBeforeTheRequestEnds(t *testing.T) {
	said := make(lines, 1)
	r := &driller{Runner: procedure.NewRunner(cli.NewCall(cli.Process{Stderr: said})), o: options{wait: time.Minute}}
	ctx, interrupt := context.WithCancel(t.Context())
	stop := r.answerInterrupt(ctx)
	defer stop()
	require.NoError(t, r.toItsEnd(ctx, "the fencing of n1", func(ctx context.Context) error {
		interrupt()
		select {
		case line := <-said:
			assert.Contains(t, line, "waits for the end of the fencing of n1, and then removes its role")
		case <-ctx.Done():
		}
		return ctx.Err()
	}))
}
