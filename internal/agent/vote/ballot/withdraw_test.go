package ballot_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
)

func TestCleanupPausesAfterATimeout(t *testing.T) {
	agenttest.InBubble(func(t *testing.T) {
		a, cluster := agenttest.New(map[string]string{})
		a.Remember(func(m *assembly.ActionState) { m.CleanupDue = true })
		over, cancel := context.WithCancel(t.Context())
		cancel()
		cluster.Failing = over.Err()
		a.Ballots.CleanUp(over)
		cluster.Failing = nil
		a.Ballots.CleanUp(t.Context())
		assert.True(t, a.Remembered().CleanupDue)
		time.Sleep(timing.VerifyInterval + time.Second)
		a.Ballots.CleanUp(t.Context())
		assert.False(t, a.Remembered().CleanupDue)
	})(t)
}

// A later monitor deletes the votes that attrd failed to delete.
func TestCleanupIsRetriedUntilTheVotesAreGone(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{})
	cluster.Failing = errors.New("could not connect to attrd")
	a.Remember(func(m *assembly.ActionState) { m.CleanupDue, m.Nodes = true, []string{"b", "c"} })
	a.Ballots.CleanUp(t.Context())
	assert.True(t, a.Remembered().CleanupDue, "still to be taken back")
	cluster.Failing = nil
	cluster.Attributes["c lsn_location-pgsqld"] = "2#500"
	a.Ballots.CleanUp(t.Context())
	assert.False(t, a.Remembered().CleanupDue)
	assert.Empty(t, cluster.Attributes)
}
