package standby_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// A standby is restarted without restore_command only if commits have no other standby to wait for.
func TestForWhomWritesWait(t *testing.T) {
	for name, c := range map[string]struct {
		rule   election.Rule
		scores map[string]int
		want   bool
	}{
		"the only one left": {election.Rule{Primary: "a", Need: 1, Of: []string{"b", "c"}}, nil, true},
		"another one streams": {election.Rule{Primary: "a", Need: 1, Of: []string{"b", "c"}},
			map[string]int{"c": 1000}, false},
		"another one cannot follow": {election.Rule{Primary: "a", Need: 1, Of: []string{"b", "c"}},
			map[string]int{"c": -1}, true},
		"two are needed": {election.Rule{Primary: "a", Need: 2, Of: []string{"b", "c"}},
			map[string]int{"c": 1000}, true},
		"the primary's score is no one": {election.Rule{Primary: "a", Need: 1, Of: []string{"a", "b", "c"}},
			map[string]int{"a": 1001}, true},
		"this one is not asked": {election.Rule{Primary: "a", Need: 1, Of: []string{"c"}}, nil, false},
		"asynchronous":          {election.Rule{Primary: "a"}, nil, false},
	} {
		a, cluster := agenttest.New(nil)
		cluster.ScoreOf = c.scores
		cluster.Record = (*election.Record)(nil).Promoted("a", wal.History{Timeline: 1}, c.rule).String()
		assert.Equal(t, c.want, a.Standby.WritesWaitForThisNode(t.Context()), name)
	}

	a, cluster := agenttest.New(nil)
	cluster.ScoreOf = map[string]int{"c": 1001}
	cluster.Record = "serial=8 timeline=1 node=a sync=a:1:b,c next=c:1:a,b:1@0/500"
	assert.True(t, a.Standby.WritesWaitForThisNode(t.Context()), "c has just been promoted")
}

func TestASynchronousStandbyPausesItsArchiveWhenItLosesTheStream(t *testing.T) {
	received := new(wal.LSN(0x5000))
	for _, c := range []struct {
		rule     string
		received *wal.LSN
		pauses   bool
	}{{"b:1:a,c", received, true}, {"b:1:a,c", nil, false}, {"b:1:c", received, false}, {"b:0", received, false}} {
		a, _, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b sync="+c.rule, map[string]string{})
		a.Conf.DataDir, a.Conf.Host, a.Conf.Port, a.Conf.PauseRestoreCommand = t.TempDir(), t.TempDir(), 5432, true
		a.UseInstance()
		a.UseRunDir(t.TempDir())
		a.Wire()
		status := query.Status{InRecovery: true, Receive: c.received}
		_, err := a.Standby.Monitor(t.Context(), status)
		require.NoError(t, err)
		assert.Equal(t, c.pauses, a.Server.MayRestoreBePaused(), c)

		a.Server.ResumeRestore()
		_, err = a.Standby.Monitor(t.Context(), status)
		require.NoError(t, err)
		assert.False(t, a.Server.MayRestoreBePaused(), "it may need the archive by now")
	}
}
