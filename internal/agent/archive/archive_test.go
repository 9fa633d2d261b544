package archive_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
)

const walFile3, walFile4 = "000000010000000000000003", "000000010000000000000004"

// The attribute is set when the file changes, and when a node has come back.
func TestProgressIsPublished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{})
		a.Remember(func(m *assembly.ActionState) { m.Nodes = []string{"a", "b"} })
		published := func(last string) bool {
			clear(cluster.Attributes)
			assert.NoError(t, a.Archive.PublishArchived(t.Context(), last))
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
