package claim

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

// Every event in every state, on real files. The contents must not change: see docs/dev/upgrade.md.
func TestTransitions(t *testing.T) {
	const refused State = -1 // an error, and the state stays
	from := []State{Unclaimed, Restarting, Reported, LeftToMonitor, TakenByAction}
	content := map[State]string{
		Restarting: "restart", Reported: "watch-postmaster", LeftToMonitor: "", TakenByAction: "stop",
	}
	table := map[event][]State{
		watcherClaims:      {Restarting, refused, refused, refused, refused},
		watcherCannotClaim: {Reported, refused, refused, refused, refused},
		actionFindsDead:    {TakenByAction, refused, refused, refused, refused},
		restartEnds:        {refused, LeftToMonitor, LeftToMonitor, LeftToMonitor, LeftToMonitor},
		watcherReports:     {Reported, Reported, Reported, Reported, Reported},
		watcherDeclines:    {LeftToMonitor, LeftToMonitor, LeftToMonitor, LeftToMonitor, LeftToMonitor},
		actionTakesOver:    {TakenByAction, TakenByAction, TakenByAction, TakenByAction, TakenByAction},
		released:           {refused, Unclaimed, Unclaimed, Unclaimed, Unclaimed},
	}
	require.Len(t, table, int(released)+1)
	for e, row := range table {
		for n, before := range from {
			c := claimOfAStop(t)
			if before != Unclaimed {
				require.NoError(t, os.WriteFile(c.deathFile(), []byte(content[before]), 0o600))
			}
			require.Equal(t, before, c.State())
			want := row[n]
			assert.Equal(t, want == refused, c.apply(e) != nil, "event %d in state %d", e, before)
			if want == refused {
				want = before
			}
			assert.Equal(t, want, c.State(), "event %d in state %d", e, before)
			written, _ := os.ReadFile(c.deathFile())
			assert.Equal(t, content[want], string(written), "event %d in state %d", e, before)
		}
	}
}

func TestWhichStatesRuleOutARestart(t *testing.T) {
	for s, want := range map[State]bool{
		Unclaimed: false, Restarting: false, Unreadable: false, Reported: true, LeftToMonitor: true,
		TakenByAction: true,
	} {
		assert.Equal(t, want, s.rulesOutRestart(), "state %d", s)
	}
}

// A stop that gave up before the watcher would get the node fenced.
func TestActionsWaitLongerThanTheWatcherTakes(t *testing.T) {
	assert.Greater(t, restartTimeout, WatcherTimeout)
}

func claimOfAStop(t *testing.T) *Claim {
	req := action.New(ocf.Request{Action: "stop", Instance: "pgsqld"}, nil)
	host := system.LocalHost("", nil)
	return &Claim{Req: req, Host: host, Dir: state.NewDir(req, host, t.TempDir())}
}
