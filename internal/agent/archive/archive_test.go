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

// The nodes are told when there is something new, and when one of them has come back.
func TestHowFarTheArchiveReachesIsTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{})
		a.Remember(func(m *assembly.ActionState) { m.Nodes = []string{"a", "b"} })
		told := func(last string) bool {
			clear(cluster.Attributes)
			a.Archive.PublishArchived(t.Context(), last)
			return cluster.Attributes["a archived-pgsqld"] == last && cluster.Attributes["b archived-pgsqld"] == last
		}
		assert.True(t, told(walFile3))
		assert.False(t, told(walFile3))
		assert.True(t, told(walFile4))
		a.Remember(func(m *assembly.ActionState) { m.Ready = []string{"a"} })
		assert.True(t, told(walFile4))
		time.Sleep(timing.RepublishInterval)
		assert.True(t, told(walFile4))
	})
}

// Each attempt has the archiver try files in vain, and gives every file that is left another mark.
func TestAnArchiveThatTakesNothingIsNotAskedEveryMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		left := []string{walFile3}
		m := assembly.ActionState{ArchiveState: archive.State{ArchiveReviewedFor: 2}}
		assert.True(t, m.MayMissInArchive(agenttest.LocalHost, m.Promoted, 2, left))
		assert.False(t, m.MayMissInArchive(agenttest.LocalHost, m.Promoted, 2, nil))
		m.ArchiveFailedAt = time.Now()
		time.Sleep(archive.ArchiveEvery)
		assert.False(t, m.MayMissInArchive(agenttest.LocalHost, m.Promoted, 2, left))
		m.Promoted = time.Now()
		assert.True(t, m.MayMissInArchive(agenttest.LocalHost, m.Promoted, 3, nil), "a new timeline has begun")
		time.Sleep(archive.ArchivePause)
		assert.True(t, m.MayMissInArchive(agenttest.LocalHost, m.Promoted, 2, left))
	})
}
