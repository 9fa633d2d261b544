//go:build realpg

package agent

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A new primary does not wait for writes to fill its first segment, unless a standby could not get that one afterwards.
func TestRealNewPrimaryArchivesItsFirstSegment(t *testing.T) {
	const archives = "archive_mode = on\narchive_command = 'true'\n"
	for name, c := range map[string]struct {
		settings, sql string
		ends          bool
	}{
		"WAL is kept":         {settings: archives + "wal_keep_size = '1GB'\n", ends: true},
		"the archive is read": {settings: archives + "restore_command = 'false'\n", ends: true},
		"neither":             {settings: archives},
		"it has ended":        {settings: archives + "wal_keep_size = '1GB'\n", sql: "SELECT pg_switch_wal(); CREATE TABLE written ()"},
	} {
		t.Run(name, func(t *testing.T) {
			a := realInstance{realAgent(t, c.settings)}
			a.promoted(t)
			a.req.Request = recurringMonitor()
			a.sql(t, c.sql+";")
			before := a.segmentNow(t)
			_, err := a.archive.Backfill(t.Context())
			require.NoError(t, err)
			assert.Equal(t, c.ends, a.segmentNow(t) != before)
		})
	}
}
