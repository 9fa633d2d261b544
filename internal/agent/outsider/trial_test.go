package outsider

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/background"
)

// The outsider lacks timeline 2, which only another standby has reached.
func TestATrialReliesOnACatchUpOnlyWhenTheReplayStandsStill(t *testing.T) {
	stored := State{Trial: Trial{
		Job:      election.Fetch{Outsiders: []string{"barman"}, Lineage: wal.History{Timeline: 1}.After(2, 5800)},
		CaughtUp: wal.Position{Timeline: 2, LSN: 5900},
	}}
	host := system.LocalHost("", nil)
	f := Fetcher{
		DB: restoring{archive: &archive{ends: []wal.LSN{5600}}}, Host: host,
		Dir: state.NewDir(action.New(ocf.Request{}, nil), host, t.TempDir()),
		State: state.Section[State]{
			Update: func(change func(*State)) { change(&stored) }, Flush: func() error { return nil },
		},
	}
	succeedsAt := func(own wal.LSN) bool {
		stored.Trial.Own = wal.Position{Timeline: 1, LSN: own}
		_, err := f.RunTrial(t.Context())
		require.NoError(t, err)
		return f.Fetchable()
	}
	require.False(t, succeedsAt(5100))
	require.False(t, succeedsAt(5500))
	require.True(t, succeedsAt(5500), stored.TrialResult.Failure)
}

func TestATrialIsRenewedBeforeItExpires(t *testing.T) {
	for age, renewed := range map[time.Duration]bool{time.Minute: false, 2 * time.Minute: true} {
		stored, started := State{TrialResult: TrialResult{At: time.Now().Add(-age)}}, false
		host := system.LocalHost("", nil)
		limits := func(background.Name) background.Limits { return background.Limits{} }
		f := Fetcher{
			Host:     host,
			State:    state.Section[State]{Update: func(change func(*State)) { change(&stored) }},
			Launcher: background.New(notingHost{host, &started}, nil, limits, func() {}),
		}
		waiting := election.Outcome{Leader: "n1", Fetch: election.Fetch{Outsiders: []string{"barman"}}}
		_, err := f.Try(t.Context(), election.Vote{Node: "n1"}, waiting, nodestatus.Notice{})
		require.NoError(t, err)
		require.True(t, f.Fetchable())
		require.Equal(t, renewed, started, age)
	}
}

// notingHost notes the start of a process in place of starting it.
type notingHost struct {
	system.Host
	started *bool
}

func (h notingHost) Start(context.Context, background.Name, []string) error {
	*h.started = true
	return nil
}
