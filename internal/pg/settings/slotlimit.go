package settings

import (
	"fmt"
	"path/filepath"

	"pgsqlms/internal/command"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/volumes"
)

// SlotLimitFor returns a max_slot_wal_keep_size: a quarter of the free bytes, in whole gigabytes and between 1 and 64.
func SlotLimitFor(free uint64) string { return fmt.Sprintf("%dGB", min(max(free/4>>30, 1), 64)) }

// DefaultSlotLimit is SlotLimitFor the file system of an instance's pg_wal.
func DefaultSlotLimit(c pg.Config) (limit string, err error) {
	err = command.AsUser(c.User, func() error {
		free, err := volumes.FreeSpace(filepath.Join(c.DataDir, "pg_wal"))
		limit = SlotLimitFor(free)
		return err
	})
	return limit, err
}
