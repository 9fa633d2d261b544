package nodestatus_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/metadata"
)

// Each change of a node's status makes Pacemaker compute a transition. Changed numbers alone must not cause one at
// every monitor.
func TestStatusIsNotRewrittenForItsNumbers(t *testing.T) {
	agenttest.InBubble(func(t *testing.T) {
		a, cluster := agenttest.New(nil)
		show := func(text, want string) {
			t.Helper()
			subject, _, _ := strings.Cut(text, ":")
			a.Status.Show(t.Context(), nodestatus.Notice{Subject: subject, Text: text})
			assert.Equal(t, want, cluster.Status["b"])
		}
		const first = "waits for n2: n3 leads with 0/5000060, 120 bytes behind"
		const second = "waits for n2: n3 leads with 0/50000F8, 80 bytes behind"
		show(first, first)
		show(second, first)
		time.Sleep(nodestatus.RewriteInterval - time.Second)
		show(second, first)
		a.Forget()
		show(second, first)
		time.Sleep(time.Second)
		show(second, second)

		const other = "waits for n4: n3 leads with 0/50000F8, 80 bytes behind"
		show(other, other)
		show("does not stream: no such host", "does not stream: no such host")
		show("", "")
		show(other, other)

		// Pacemaker was restarted on this node.
		delete(cluster.Status, "b")
		show(other, "")
		time.Sleep(nodestatus.RewriteInterval)
		show(other, other)
	})(t)
}

func TestAMonitorEndsTheStatusThatARepairHasLeft(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.UseRunDir(t.TempDir())
	require.NoError(t, a.Status.ShowOfRepair(t.Context(), "b", nodereport.Status{Text: "not rebuilt"}))
	assert.Equal(t, "not rebuilt", agenttest.ReadState(a.StateFile()).StatusText, "the monitor is another process")
	a.Status.ShowText(t.Context(), "")
	assert.Empty(t, cluster.Status["b"])
}

func TestAMonitorEndsAStatusThatTheStateFileLacks(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.Conf.Repair = metadata.RepairRewind
	ended := func() bool {
		require.NoError(t, cluster.SetStatus(t.Context(), "b", "pgsqld", "not rebuilt"))
		a.Status.ShowText(t.Context(), "")
		return cluster.Status["b"] == ""
	}
	assert.True(t, ended(), "without a state file")
	assert.False(t, ended(), "no monitor writes without a cause")
	a.Attributes.Reset()
	assert.True(t, ended(), "after a probe")
}

func TestTheCauseOfARepairDoesNotReplaceItsStatusAtOnce(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.Status.ShowText(t.Context(), "does not stream")
	require.NoError(t, a.Status.ShowOfRepair(t.Context(), "b", nodereport.Status{Text: "under repair"}))
	a.Status.ShowText(t.Context(), "does not stream")
	assert.Equal(t, "under repair", cluster.Status["b"])
}

func TestAStatusIsEndedEvenIfItsWriteHasTimedOut(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.Conf.Repair = metadata.RepairOff
	cluster.Failing = context.DeadlineExceeded // attrd takes the text all the same
	a.Status.ShowText(t.Context(), "does not stream")
	cluster.Failing = nil
	a.Status.ShowText(t.Context(), "")
	assert.Empty(t, cluster.Status["b"])
}

func TestAStatusIsWrittenAgainAfterAFailureOrAReset(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.Conf.Repair = metadata.RepairOff
	written := func() bool {
		delete(cluster.Status, "b")
		a.Status.ShowText(t.Context(), "does not stream")
		return cluster.Status["b"] != ""
	}
	cluster.Failing = context.DeadlineExceeded
	written()
	cluster.Failing = nil
	assert.True(t, written(), "after a failure")
	assert.False(t, written())
	a.Attributes.Reset()
	assert.True(t, written(), "after a reset")

	a.Attributes.Reset()
	a.Status.ShowText(t.Context(), "")
	assert.Empty(t, cluster.Status["b"], "a probe does not remove the attribute")
}

func TestAWarningDoesNotReplaceAStatusWhoseWriteHasTimedOut(t *testing.T) {
	a, cluster := agenttest.New(nil)
	cluster.Failing = context.DeadlineExceeded
	a.Status.ShowText(t.Context(), "waits for c")
	cluster.Failing = nil
	a.Status.ShowWarning(t.Context())
	assert.Equal(t, "waits for c", cluster.Status["b"])
}

func TestAMonitorWritesTheStatusAfterARepairHasFailedTo(t *testing.T) {
	a, cluster := agenttest.New(nil)
	a.Status.ShowText(t.Context(), "does not stream")
	cluster.Failing = context.DeadlineExceeded
	require.Error(t, a.Status.ShowOfRepair(t.Context(), "b", nodereport.Status{Text: "under repair"}))
	cluster.Failing = nil
	a.Status.ShowText(t.Context(), "does not stream")
	assert.Equal(t, "does not stream", cluster.Status["b"])
}
