//go:build realpg

package record_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
)

func TestRealTheServersCommitSettingCountsAndNotThatOfTheAgentsRole(t *testing.T) {
	for _, c := range []struct{ server, defaults, want string }{
		{"no", "select", "off"},
		{"on", "alter role postgres set synchronous_commit = off", ""},
		{"local", "alter database postgres set synchronous_commit = on", "local"},
		{"on", "alter role all set synchronous_commit = off", "off"},
	} {
		a := agenttest.RealAgent(t, "synchronous_commit = "+c.server+"\n")
		a.Promoted(t)
		a.SQL(t, c.defaults)
		status, err := a.Server.Status(t.Context())
		require.NoError(t, err)
		r := election.Record{Node: "b", Sync: []election.Rule{{Primary: "b", Need: 1, Of: []string{"c"}}}}
		a.Records.Annotate(t.Context(), &r, status, nil)
		assert.Equal(t, c.want, r.Lowered, c)
	}
}
