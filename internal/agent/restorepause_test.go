package agent

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
)

func TestRestoreIsPausedBeforeAChangeOfThePrimary(t *testing.T) {
	for _, phase := range []string{"pre-demote", "pre-promote"} {
		for _, allowed := range []bool{true, false} {
			a, _ := agenttest.WithoutServer(t)
			a.Conf.PauseRestoreCommand = allowed
			_ = phases[phase](actionsOn(a.Parts), t.Context()) // there is no server that could vote
			assert.Equal(t, allowed, a.Server.MayRestoreBePaused(), phase)
		}
	}
}

func TestWhenAPauseOfRestoreEnds(t *testing.T) {
	a, _ := agenttest.WithoutServer(t)
	assert.False(t, a.Server.TryRestorePause(), "the parameter is off")
	a.Conf.PauseRestoreCommand = true
	assert.True(t, a.Server.TryRestorePause())
	began := func(ago time.Duration) {
		at := time.Now().Add(10*time.Minute - ago) // the time at which it ends by itself
		require.NoError(t, os.Chtimes(a.Dir.Path(".restore-paused"), at, at))
	}

	began(10 * time.Second)
	assert.False(t, a.Server.TryRestorePause(), "a call that outlasts a pause needs a restart")
	a.Server.EndOldRestorePause()
	assert.True(t, a.Server.MayRestoreBePaused(), "the demotion may still be to come")

	began(time.Minute)
	a.Server.EndOldRestorePause()
	assert.False(t, a.Server.MayRestoreBePaused())
}
