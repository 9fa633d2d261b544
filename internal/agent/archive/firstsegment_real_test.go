//go:build realpg

package archive_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
)

// A new primary ends its first segment early, unless a standby could not get that segment afterwards.
func TestRealNewPrimaryArchivesItsFirstSegment(t *testing.T) {
	const enabled = "archive_mode = on\narchive_command = 'true'\n"
	for name, c := range map[string]struct {
		settings, sql string
		ends          bool
	}{
		"WAL is kept":         {settings: enabled + "wal_keep_size = '1GB'\n", ends: true},
		"the archive is read": {settings: enabled + "restore_command = 'false'\n", ends: true},
		"neither":             {settings: enabled},
		"it has ended": {settings: enabled + "wal_keep_size = '1GB'\n",
			sql: "SELECT pg_switch_wal(); CREATE TABLE written ()"},
	} {
		t.Run(name, func(t *testing.T) {
			a := agenttest.RealAgent(t, c.settings)
			a.Promoted(t)
			a.Req.Request = agenttest.RecurringMonitor()
			a.SQL(t, c.sql+";")
			before := a.SegmentNow(t)
			_, err := a.Archive.Backfill(t.Context())
			require.NoError(t, err)
			assert.Equal(t, c.ends, a.SegmentNow(t) != before)
		})
	}
}
