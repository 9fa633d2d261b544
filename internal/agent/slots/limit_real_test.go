//go:build realpg

package slots_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRealAMissingLimitIsSetUntilTheUserSetsOne(t *testing.T) {
	s := newSlotCluster(t, "")
	s.a.Since(t, 13, "max_slot_wal_keep_size")
	s.check(s.a)
	assert.Regexp(t, `^\d+GB$`, s.a.SQL(t, "SHOW max_slot_wal_keep_size"))
	assert.Equal(t, "2", s.a.SQL(t, "SELECT count(*) FROM pg_replication_slots"))

	f, err := os.OpenFile(filepath.Join(s.a.Conf.DataDir, "postgresql.conf"), os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(t, err)
	defer f.Close()
	_, err = f.WriteString("max_slot_wal_keep_size = -1\n")
	require.NoError(t, err)
	s.check(s.a)
	s.await(s.a, "SHOW max_slot_wal_keep_size", "-1")
	s.check(s.a)
	assert.Equal(t, "-1", s.a.SQL(t, "SHOW max_slot_wal_keep_size"))
}
