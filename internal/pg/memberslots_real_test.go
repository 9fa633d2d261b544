//go:build realpg

package pg

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/query"
)

// The rows are what pg_replication_slots shows in each version, so any version can judge them.
func TestRealInvalidatedSlotIsLostWhileItIsUsed(t *testing.T) {
	s := newPrimary(t).start()
	for columns, want := range map[string]string{
		"'unreserved' AS wal_status, 33554432 AS safe_wal_size, 'wal_removed' AS invalidation_reason": query.SlotLost,
		"'unreserved' AS wal_status, -1024 AS safe_wal_size, 'wal_removed' AS invalidation_reason":    query.SlotLost,
		"'unreserved' AS wal_status, -1024 AS safe_wal_size, NULL AS invalidation_reason":             "unreserved",
		"'unreserved' AS wal_status, 33554432 AS safe_wal_size":                                       query.SlotLost,
		"'unreserved' AS wal_status, NULL AS safe_wal_size":                                           query.SlotLost,
		"'unreserved' AS wal_status, -1024 AS safe_wal_size":                                          "unreserved",
		"'reserved' AS wal_status, 33554432 AS safe_wal_size":                                         "reserved",
		"'lost' AS wal_status, NULL AS safe_wal_size":                                                 query.SlotLost,
		"'of PostgreSQL 12' AS slot_name":                                                             "",
	} {
		assert.Equal(t, want, s.sql("SELECT "+query.SlotStatusSQL+" FROM (SELECT "+columns+") s"), columns)
	}
}

// PostgreSQL ignores a catalog_xmin with another epoch than its own.
func TestRealCatalogXminHasItsEpoch(t *testing.T) {
	s := newPrimary(t)
	require.NoError(t, here.Tool("pg_resetwal", "--epoch=7", "-D", s.file("data")))
	s.start().sql("SELECT pg_create_physical_replication_slot('pgsqlms_b', true)")
	xid, err := strconv.ParseUint(s.sql("SELECT txid_current()"), 10, 64)
	require.NoError(t, err)
	for _, want := range []uint64{xid, 0} {
		require.NoError(t, s.ReleaseXmin(t.Context(), "pgsqlms_b", want))
		slots, err := s.open().MemberSlots(t.Context())
		require.NoError(t, err)
		assert.Equal(t, want, slots.ByName["pgsqlms_b"].CatalogXmin)
	}
	assert.Equal(t, uint64(6<<32|0xFFFFFFF0), query.WithEpoch(0xFFFFFFF0, 7<<32|10))
	assert.Equal(t, uint64(7<<32|10), query.WithEpoch(10, 6<<32|0xFFFFFFF0))
}
