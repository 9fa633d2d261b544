package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// All nodes lose their power, and the primary's stays away, so the promotion skips the numbers that it may have used.
func TestSkippedNumbersReachTheArchive(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		refuses, down bool
		want          Check
	}{
		"an archive that overwrites": {},
		"one that refuses copies":    {refuses: true},
		"one that takes nothing":     {down: true, want: ArchiveGap},
	} {
		setup := DefaultSetup()
		setup.Archive, setup.ArchiveRefuses = true, c.refuses
		found := sabotage(t, setup, func(cl *cluster) {
			old := cl.primary()
			cl.postgres.SetArchiveDown(c.down)
			for _, n := range cl.nodes {
				n.lose()
			}
			for _, n := range cl.others(old) {
				n.heldOff--
				n.boot()
			}
			if assert.True(t, cl.pollUntil(5*time.Minute, func() bool { return cl.primary() != nil }), name) {
				assert.NotEmpty(t, cl.postgres.History(cl.primary().Node).Skipped(), name)
			}
			cl.expectArchive()
		})
		assert.Equal(t, c.want, found, name)
	}
}

// The former primary has segments that it has not archived, and the transaction outlasts archiveWait.
func TestAClosedStandbyMayKeepSegmentsUntilItOpens(t *testing.T) {
	t.Parallel()
	playDefaults(t, "after an outage", 3, func(s *Setup) { s.Archive = true }, func(w *waiting) {
		w.inject(Fault{Kind: ArchiveAway, For: 4 * time.Minute}, nil)
		w.world.Run(50 * time.Second)
		w.setStandbyMode(true, w.old)
		w.setStandbyMode(false, w.old)
		primary := w.primary()
		require.True(w.t, w.postgres.BeginLongTransaction(primary.Node, archiveWait+4*time.Minute))
		w.world.Run(35 * time.Second)
		w.postgres.KillPostmaster(w.old.Node, 0)
		w.world.Run(2 * time.Minute)
		require.True(w.t, w.postgres.IsClosed(w.old.Node), w.describe())
		require.Positive(w.t, w.postgres.KeptSegments(w.old.Node))
		// Without batch jobs, only a checkpoint tells a standby that the transaction has ended.
		w.world.After(archiveWait+2*time.Minute, func() { w.postgres.Checkpoint(primary.Node) })
		w.expectArchive()
	})
}
