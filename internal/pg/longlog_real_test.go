//go:build realpg

package pg

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// A divergence is found even if a crashed primary has more WAL than can be read in time, by looking where the new
// primary's timeline begins.
func TestRealDivergenceOfWALThatIsTooLongToRead(t *testing.T) {
	a := newPrimary(t).start()
	b := newStandby(t, a, "b").start()
	a.write()
	a.waitStreaming("b")
	early := must(a.WALPosition(t.Context())).End
	a.write()
	a.waitStreaming("b")
	b.promote()
	left := must(b.History(2)).Parent()
	require.Greater(t, left.End, early.LSN)
	a.write()
	a.stop(Immediate)
	a.follow(b, "a")

	unread := datadir.WALPosition{End: early, Replayed: early}
	u, err := a.AskPrimaryOffline(t.Context(), unread)
	require.NoError(t, err)
	require.NotNil(t, u.Divergence)
	require.Equal(t, wal.Position{Timeline: 1, LSN: left.End}, u.Divergence.Left)

	// One that has nothing more than the new primary can follow.
	c := newStandby(t, b, "c").start()
	b.waitStreaming("c")
	early = must(c.WALPosition(t.Context())).End
	b.write()
	c.stop(Immediate)
	u, err = c.AskPrimaryOffline(t.Context(), datadir.WALPosition{End: early, Replayed: early})
	require.NoError(t, err)
	require.Nil(t, u.Divergence)
}
