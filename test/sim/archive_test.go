package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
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
