//go:build realpg

package agent

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// The agent's own changes give no warning. Another's gives one, and a standby's list is put back.
func TestRealOverwrittenListIsWarnedOf(t *testing.T) {
	a := realInstance{realAgent(t, "")}
	var log bytes.Buffer
	a.log, a.req.Request, a.conf.Sync = ocf.NewLogger("pgsqlms", "pgsqld", nil, &log, true), recurringMonitor(), metadata.SyncStrict
	a.wire()
	a.crm.(*fakeCluster).state = threeNodes(func(*crm.State) {})
	setting := func() string { return a.sql(t, "SHOW synchronous_standby_names") }
	monitors := func() {
		for range 3 {
			status, err := a.server.Status(t.Context())
			require.NoError(t, err)
			a.list.CheckOverwritten(status)
			a.list.PrepareStandby(t.Context(), status)
		}
	}
	monitors()
	require.Equal(t, `ANY 1 ("a", "c")`, setting())
	assert.NotContains(t, log.String(), "WARNING")

	a.sql(t, "ALTER SYSTEM SET synchronous_standby_names = ''")
	a.sql(t, "SELECT pg_reload_conf()")
	require.Eventually(t, func() bool { return setting() == "" }, time.Minute, timing.PollInterval)
	monitors()
	assert.Equal(t, 1, strings.Count(log.String(), "WARNING: somebody else has changed synchronous_standby_names"), log.String())
	assert.Equal(t, `ANY 1 ("a", "c")`, setting())
}

func TestRealOverwrittenSlotNameIsWarnedOf(t *testing.T) {
	s := newSlotted(t, "max_slot_wal_keep_size = '1GB'\n")
	var log bytes.Buffer
	s.b.log = ocf.NewLogger("pgsqlms", "pgsqld", nil, &log, true)
	s.b.wire()
	s.look(s.a, s.b, s.b)
	assert.NotContains(t, log.String(), "WARNING")

	s.b.sql(t, "ALTER SYSTEM RESET primary_slot_name")
	s.b.sql(t, "SELECT pg_reload_conf()")
	s.await(s.b, "SHOW primary_slot_name", "")
	s.look(s.b, s.b)
	assert.Equal(t, 1, strings.Count(log.String(), `WARNING: somebody else has changed primary_slot_name from "pgsqlms_b" to ""`), log.String())
}
