package outsider

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/wal"
)

// The outsider lacks timeline 2, which only another standby has reached.
func TestATrialReliesOnACatchUpOnlyWhenTheReplayStandsStill(t *testing.T) {
	stored := State{Trial: Trial{
		Job:      election.Fetch{Outsiders: []string{"barman"}, Lineage: wal.History{Timeline: 1}.After(2, 5800)},
		CaughtUp: wal.Position{Timeline: 2, LSN: 5900},
	}}
	host := system.LocalHost("", nil)
	f := Fetcher{
		Env:   action.Env{DB: restoring{archive: &archive{ends: []wal.LSN{5600}}}, Host: host},
		Dir:   state.NewDir(action.New(ocf.Request{}, nil), host, t.TempDir()),
		State: state.Section[State]{Update: func(change func(*State)) { change(&stored) }, Flush: func() error { return nil }},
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
