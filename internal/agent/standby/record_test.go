package standby_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

func TestAStandbyThatDoesNotStreamStoresARecord(t *testing.T) {
	a, c, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b revision=2 sync=b:1:a", map[string]string{
		"a stored-pgsqld": "stored=5.2 unbroken=yes agent=",
	})
	a.Host = justSavedCIB{a.Host}
	a.Wire()
	c.Record = "serial=5 timeline=1 node=b revision=3 sync=b:1:a,c"
	a.Standby.FollowRecord(t.Context(), query.Status{InRecovery: true})
	assert.Equal(t, "stored=5.3 unbroken=yes agent=", c.Attributes["a stored-pgsqld"])
}

type justSavedCIB struct{ system.Host }

func (justSavedCIB) CIBSaved() (time.Time, error) { return time.Now(), nil }

func TestAStandbyThatRepeatsTheEndOfATimelineDoesNotStream(t *testing.T) {
	for replayed, want := range map[wal.LSN]standby.Health{
		0x3000100: standby.Streaming, 0x3000200: standby.Disconnected,
	} {
		a, _, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=3 node=b from=1@0/3000200 sync=b:0", nil)
		a.Conf.Sync = ""
		a.Remember(func(m *assembly.ActionState) { m.NextStartChecked = time.Now() }) // that check needs a server
		require.NoError(t, a.Standby.Check(t.Context(), query.Status{
			InRecovery: true,
			Receive:    &replayed, Replay: &replayed, Receiver: &query.Receiver{Status: "streaming", Timeline: 1},
		}))
		assert.Equal(t, want, a.Standby.State.Get().Health(), replayed)
	}
}
