package agent

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// monitorOf is a request for a recurring monitor of an instance in that role.
func monitorOf(role, featureSet string) ocf.Request {
	return ocf.ParseRequest([]string{"monitor"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b", "OCF_RESKEY_CRM_meta_interval=1000", "OCF_RESKEY_CRM_meta_timeout=10000",
		"OCF_RESKEY_CRM_meta_role=" + role, "OCF_RESKEY_crm_feature_set=" + featureSet,
	}, time.Now())
}

// A primary that keeps the agent out stays what it is, keeps its score, and leaves those of the others alone.
func TestAPrimaryThatKeepsTheAgentOut(t *testing.T) {
	for featureSet, want := range map[string]ocf.ExitCode{"3.16.1": ocf.DegradedPromoted, "3.3.0": ocf.RunningPromoted} {
		a, _ := newTestAgent(map[string]string{})
		a.req.Request = monitorOf("Promoted", featureSet)
		cluster := a.crm.(*fakeCluster)
		cluster.scores = map[string]int{"c": 1000}
		code, _ := a.monitorRefused(t.Context(), judge.Observation{Asked: serverError("28P01", "no password"), Processes: pg.Processes{Postmaster: 42}}, ocf.RunningPromoted)
		require.Equal(t, want, code, featureSet)
		require.Equal(t, map[string]int{"b": election.ScorePrimary, "c": 1000}, cluster.scores)
		require.Contains(t, cluster.status["b"], "PostgreSQL refuses the agent's connection: no password (SQLSTATE 28P01); to do: put ")
	}
}

// What passes by itself is shown when it has lasted, and what does not at once. Of a server that hangs or starts up
// others judge.
func TestWhoIsKeptOut(t *testing.T) {
	a, _ := newTestAgent(map[string]string{})
	a.req.Request = monitorOf("Promoted", "3.16.1")
	require.True(t, a.judge.IsRefusedForGood(serverError("28000", "no entry")))
	require.True(t, a.judge.IsRefusedForGood(syscall.ENOENT))
	require.True(t, a.judge.IsRefusedForGood(errors.New("garbage")))
	require.False(t, a.judge.IsRefusedForGood(serverError("57P03", "the database system is starting up")))
	full := serverError("53300", "sorry, too many clients already")
	for range a.req.MonitorsFor(judge.RefusedFor) - 1 {
		require.False(t, a.judge.IsRefusedForGood(full))
	}
	require.True(t, a.judge.IsRefusedForGood(full))
	a.judge.NoteAnswer()
	require.False(t, a.judge.IsRefusedForGood(full))
}
