//go:build realpg

package pg

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// A node loses power during its promotion, after writing the history file of timeline 2 but no WAL, and another node
// begins timeline 3. If the standby ever streams without a restart, PostgreSQL's behaviour has changed.
func TestRealStaleTargetTimeline(t *testing.T) {
	p, s := family(t, "a", "b")
	a, b := s[0], s[1]
	p.stop(Immediate)
	held := a.held().End.LSN
	a.stop(Immediate)
	a.plant("pg_wal/00000002.history", fmt.Sprintf("1\t%s\tno recovery target specified\n", held))
	require.NoError(t, b.SkipTimeline(t.Context(), 2))
	b.promote()
	require.Equal(t, wal.Timeline(3), b.position().Timeline)

	require.NoError(t, a.SetStandby(t.Context()))
	a.follow(b, "a")
	a.start()
	a.waitLogged("new timeline 3 is not a child of database system timeline ")
	want := b.sends()
	want.StaleTargetTimeline = 2
	require.Equal(t, want, a.askPrimary())

	// Started with both files it would follow the later one, and is not to be started again.
	conninfo := a.sql("SHOW primary_conninfo")
	a.stop(Fast)
	a.configure("primary_conninfo = ''")
	a.start()
	startup := a.process("startup")
	signal(t, startup, syscall.SIGSTOP)
	a.asks(conninfo)
	require.Equal(t, wal.Timeline(1), a.held().Replayed.Timeline)
	require.Equal(t, b.sends(), a.askPrimary())
	signal(t, startup, syscall.SIGCONT)
	b.waitStreaming("a")
	require.Equal(t, b.sends(), a.askPrimary())
}

// A diverged standby that has the new timeline's history file does not start, unless it is kept on its own timeline. It
// then reports the end of its own WAL.
func TestRealDivergedStandbyStartsOnItsOwnTimeline(t *testing.T) {
	p, s := family(t, "a")
	a := s[0]
	fork := p.position().LSN
	p.write()
	p.stop(Fast)
	a.stop(Fast)
	a.plant("pg_wal/00000002.history", fmt.Sprintf("1\t%s\tno recovery target specified\n", fork))
	held := must(a.WALPositionOnDisk(t.Context()))
	require.True(t, held.Read)
	require.Equal(t, wal.Timeline(1), held.End.Timeline)
	require.Greater(t, held.End.LSN, fork)

	launched := must(a.Launch(t.Context()))
	var how error
	a.wait("the postmaster gives up", func() (exited bool) { exited, how = launched.Exited(); return exited })
	require.ErrorAs(t, how, new(*datadir.StartupError))
	require.ErrorContains(t, how, "requested timeline 2 ")

	a.Instance = a.WithSetting("recovery_target_timeline", "1")
	a.start()
	require.Equal(t, held.End, a.held().End)
}
