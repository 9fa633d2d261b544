package settings

import (
	"fmt"
	"path/filepath"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/volumes"
	"pgsqlms/internal/sys/runner"
)

// DefaultSlotLimit returns a max_slot_wal_keep_size for an instance whose slots keep so many bytes already.
func DefaultSlotLimit(c pg.Config, kept uint64) (limit string, err error) {
	err = runner.AsUser(c.User, func() error {
		free, err := volumes.FreeSpace(filepath.Join(c.DataDir, "pg_wal"))
		limit = slotLimit(free, kept)
		return err
	})
	return limit, err
}

// slotLimit returns a quarter of the free bytes, between 1 and 64 GB. It adds what is kept, so that the new limit
// invalidates no slot.
func slotLimit(free, kept uint64) string {
	const gigabyte = 1 << 30
	return fmt.Sprintf("%dGB", min(max(free/4/gigabyte, 1), 64)+(kept+gigabyte/2)/gigabyte)
}
