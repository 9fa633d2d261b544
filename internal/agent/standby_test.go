package agent

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/timing"
)

// Each change of a node's status makes Pacemaker compute a transition: numbers alone are
// no reason for one at every monitor.
func TestStatusIsNotRewrittenForItsNumbers(t *testing.T) {
	inBubble(func(t *testing.T) {
		a, cluster := newTestAgent(nil)
		show := func(text, want string) {
			t.Helper()
			subject, _, _ := strings.Cut(text, ":")
			a.status.Show(t.Context(), nodestatus.Notice{subject, text})
			assert.Equal(t, want, cluster.status["b"])
		}
		const first = "waits for n2: n3 leads with 0/5000060, 120 bytes behind"
		const second = "waits for n2: n3 leads with 0/50000F8, 80 bytes behind"
		show(first, first)
		show(second, first)
		time.Sleep(nodestatus.ShownFor - time.Second)
		show(second, first)
		a.forget()
		show(second, first)
		time.Sleep(time.Second)
		show(second, second)

		const other = "waits for n4: n3 leads with 0/50000F8, 80 bytes behind"
		show(other, other)
		show("does not stream: no such host", "does not stream: no such host")
		show("", "")
		show(other, other)

		// Pacemaker was restarted on this node.
		delete(cluster.status, "b")
		show(other, "")
		time.Sleep(nodestatus.ShownFor)
		show(other, other)
	})(t)
}

// Where the cluster's tools are slow, each monitor asks for longer, as far as its own time goes.
func TestAnElectionIsNotGivenUpForASlowCluster(t *testing.T) {
	a, _ := newTestAgent(map[string]string{})
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	asks := func() time.Duration {
		ctx, cancel := a.standby.ElectionWait(ctx)
		defer cancel()
		end, _ := ctx.Deadline()
		return time.Until(end).Round(time.Second / 2)
	}
	for _, want := range []time.Duration{timing.StandbyQueryTimeout, 2 * timing.StandbyQueryTimeout, 4 * timing.StandbyQueryTimeout, 8 * timing.StandbyQueryTimeout, 14 * time.Second, 14 * time.Second} {
		assert.Equal(t, want, asks())
		a.standby.CountUndecided(context.DeadlineExceeded)
	}
	a.standby.CountUndecided(nil)
	assert.Equal(t, timing.StandbyQueryTimeout, asks())
}
