package archive_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
)

// Files of two timelines, in the order in which they are archived.
const (
	walFile3, walFile4, walFile5 = "000000010000000000000003", "000000010000000000000004", "000000010000000000000005"
	walHistory, walFileOwn       = "00000002.history", "000000020000000000000005"
)

// The attribute is set when the file changes, and when a node has come back.
func TestProgressIsPublished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{})
		a.Remember(func(m *assembly.ActionState) { m.Nodes = []string{"a", "b"} })
		published := func(last string) bool {
			clear(cluster.Attributes)
			a.Archive.PublishArchived(t.Context(), last)
			return cluster.Attributes["a archived-pgsqld"] == last && cluster.Attributes["b archived-pgsqld"] == last
		}
		assert.True(t, published(walFile3))
		assert.False(t, published(walFile3))
		assert.True(t, published(walFile4))
		a.Remember(func(m *assembly.ActionState) { m.Ready = []string{"a"} })
		assert.True(t, published(walFile4))
		time.Sleep(timing.RepublishInterval)
		assert.True(t, published(walFile4))
	})
}

// Each backfill makes the archiver try files in vain, and changes the mark of every pending file.
func TestAnArchiveThatTakesNothingIsNotAskedEveryMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pending := []string{walFile3}
		m := assembly.ActionState{ArchiveState: archive.State{ArchiveReviewedFor: 2}}
		assert.True(t, m.NeedsBackfill(agenttest.LocalHost, m.Promoted, 2, pending))
		assert.False(t, m.NeedsBackfill(agenttest.LocalHost, m.Promoted, 2, nil))
		m.ArchiveFailedAt = time.Now()
		time.Sleep(archive.CheckInterval)
		assert.False(t, m.NeedsBackfill(agenttest.LocalHost, m.Promoted, 2, pending))
		m.Promoted = time.Now()
		assert.True(t, m.NeedsBackfill(agenttest.LocalHost, m.Promoted, 3, nil), "a new timeline has begun")
		time.Sleep(archive.FailurePause)
		assert.True(t, m.NeedsBackfill(agenttest.LocalHost, m.Promoted, 2, pending))
	})
}
