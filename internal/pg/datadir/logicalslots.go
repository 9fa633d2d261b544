package datadir

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"path/filepath"

	"pgsqlms/internal/pg/safefile"
)

// slotDatabaseOffset is where a slot's file has the OID of its database: after a header of 16 bytes, and the name
// (ReplicationSlotOnDisk in slot.c).
const slotDatabaseOffset = 16 + 64

// LogicalSlots returns the names of the logical slots in a data directory of any version. Call it as the system user.
func LogicalSlots(dataDir string) (logical []string, err error) {
	dir := filepath.Join(dataDir, "pg_replslot")
	names, err := safefile.ListNames(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, name := range names {
		state, unread := safefile.Read(filepath.Join(dir, name, "state"), safefile.MaxSmall)
		if err = errors.Join(err, unread); len(state) >= slotDatabaseOffset+4 &&
			binary.NativeEndian.Uint32(state[slotDatabaseOffset:]) != 0 {
			logical = append(logical, name)
		}
	}
	return logical, err
}
