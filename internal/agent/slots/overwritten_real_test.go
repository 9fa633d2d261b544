//go:build realpg

package slots_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/ocf"
)

func TestRealOverwrittenSlotNameIsWarnedOf(t *testing.T) {
	s := newSlotCluster(t, "max_slot_wal_keep_size = '1GB'\n")
	var log bytes.Buffer
	s.b.Log = ocf.NewLogger("pgsqlms", "pgsqld", nil, &log, true)
	s.b.Wire()
	s.check(s.a, s.b, s.b)
	assert.NotContains(t, log.String(), "WARNING")

	s.b.SQL(t, "ALTER SYSTEM RESET primary_slot_name")
	s.b.SQL(t, "SELECT pg_reload_conf()")
	s.b.AwaitSQL(s.t, "SHOW primary_slot_name", "")
	s.check(s.b, s.b)
	assert.Equal(t, 1, strings.Count(log.String(),
		`WARNING: somebody else has changed primary_slot_name from "pgsqlms_b" to ""`), log.String())
}
