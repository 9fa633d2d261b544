package agent

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// Each change of a node's status makes Pacemaker compute a transition: numbers alone are
// no reason for one at every monitor.
func TestStatusIsNotRewrittenForItsNumbers(t *testing.T) {
	inBubble(func(t *testing.T) {
		a, cluster := newTestAgent(nil)
		show := func(text, want string) {
			t.Helper()
			subject, _, _ := strings.Cut(text, ":")
			a.status.show(t.Context(), notice{subject, text})
			assert.Equal(t, want, cluster.status["b"])
		}
		const first = "waits for n2: n3 leads with 0/5000060, 120 bytes behind"
		const second = "waits for n2: n3 leads with 0/50000F8, 80 bytes behind"
		show(first, first)
		show(second, first)
		time.Sleep(shownFor - time.Second)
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
		time.Sleep(shownFor)
		show(other, other)
	})(t)
}

// Where the cluster's tools are slow, each monitor asks for longer, as far as its own time goes.
func TestAnElectionIsNotGivenUpForASlowCluster(t *testing.T) {
	a, _ := newTestAgent(map[string]string{})
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	asks := func() time.Duration {
		ctx, cancel := a.standby.electionWait(ctx)
		defer cancel()
		end, _ := ctx.Deadline()
		return time.Until(end).Round(time.Second / 2)
	}
	for _, want := range []time.Duration{standbyQueryTimeout, 2 * standbyQueryTimeout, 4 * standbyQueryTimeout, 8 * standbyQueryTimeout, 14 * time.Second, 14 * time.Second} {
		assert.Equal(t, want, asks())
		a.standby.countUndecided(context.DeadlineExceeded)
	}
	a.standby.countUndecided(nil)
	assert.Equal(t, standbyQueryTimeout, asks())
}
