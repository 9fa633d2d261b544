package upstream_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
)

// No monitor could tell any more whether the upstream still sends WAL.
func TestAStandbyThatRefusesTheAgentGoesBackToThePrimary(t *testing.T) {
	s := newServers(t, "a:1:b")
	require.Equal(t, "b", s.monitors(1))
	s.Standby.MonitorRefused(t.Context())
	assert.Empty(t, s.route.Upstream)
}

func TestASwitchoverEndsNoConnectionToAnUpstream(t *testing.T) {
	s := newServers(t, "a:1:b")
	require.Equal(t, "b", s.monitors(1))
	for old, ended := range map[string]bool{"a": false, "b": true} {
		agenttest.NextAction(s.Agent, "notify", "promote_uname=d", "master_uname="+old, "demote_uname="+old,
			"slave_uname=c")
		require.NoError(t, s.Standby.AfterPromote(t.Context()))
		assert.Equal(t, ended, slices.Contains(s.Remembered().Peers, "c"), "the old primary is %s", old)
	}
}

// The WAL goes on, so only the record shows it.
func TestAnUpstreamThatWasPromotedIsLeft(t *testing.T) {
	s := newServers(t, "a:1:b")
	require.Equal(t, "b", s.monitors(1))
	promoted, err := election.ParseRecord("serial=4 timeline=3 node=b from=2@0/5000,1@0/1000 sync=b:0")
	require.NoError(t, err)
	s.Records.StoreOrLog(t.Context(), func(stored election.Stored) election.Stored {
		return stored.AfterSeeing(promoted)
	})
	s.status.Receiver.Timeline = 3
	assert.Empty(t, s.monitors(1))
}
