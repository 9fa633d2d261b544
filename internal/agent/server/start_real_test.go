//go:build realpg

package server_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// The part of the exit reason that Pacemaker keeps has PostgreSQL's own error, from this start and not from an earlier
// one.
func TestRealFailedStartNamesTheCauseFirst(t *testing.T) {
	const kept = 128
	a := agenttest.RealAgent(t, "")
	a.Down(t, pg.Fast)
	for _, c := range []struct{ setting, mend, cause string }{
		{"shared_preload_libraries = 'no_such_library'", "shared_preload_libraries = ''",
			`could not access file "no_such_library"`},
		{"listen_addresses = '192.0.2.1'", "listen_addresses = ''", `could not bind IPv4 address "192.0.2.1"`},
		{"logging_collector = on\nmax_connections = 5", "max_connections = 100",
			"max_connections = 5 is a lower setting"},
		{"hba_file = '/dev/null'", "", `configuration file "/dev/null" contains no entries`},
	} {
		a.Configure(t, c.setting+"\n")
		err := a.Server.StartStandby(t.Context())
		require.Error(t, err, c.setting)
		assert.Contains(t, ocf.Explain(err)[:kept], c.cause)
		require.NoError(t, a.Server.EndOrphans(t.Context()))
		a.Configure(t, c.mend+"\n")
	}
}
