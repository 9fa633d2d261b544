package datadir

import (
	"encoding/binary"
	"errors"
	"io/fs"
	"path/filepath"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
)

// Where a slot's file has the OID of its database, and restart_lsn. The first follows a header of 16 bytes and the
// name (ReplicationSlotOnDisk in slot.c).
const (
	slotDatabaseOffset = 16 + 64
	slotRestartOffset  = slotDatabaseOffset + 16
)

type storedSlot struct {
	name    string
	logical bool
	restart wal.LSN // as of the last checkpoint
}

// LogicalSlots returns the names of the logical slots in a data directory of any version. Call it as the system user.
func LogicalSlots(dataDir string) (names []string, err error) {
	slots, err := storedSlots(dataDir)
	for _, slot := range slots {
		if slot.logical {
			names = append(names, slot.name)
		}
	}
	return names, err
}

func storedSlots(dataDir string) (slots []storedSlot, err error) {
	dir := filepath.Join(dataDir, "pg_replslot")
	names, err := safefile.ListNames(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, name := range names {
		state, unread := safefile.Read(filepath.Join(dir, name, "state"), safefile.MaxSmall)
		err = errors.Join(err, unread)
		if len(state) >= slotRestartOffset+8 {
			slots = append(slots, storedSlot{
				name:    name,
				logical: binary.NativeEndian.Uint32(state[slotDatabaseOffset:]) != 0,
				restart: wal.LSN(binary.NativeEndian.Uint64(state[slotRestartOffset:])),
			})
		}
	}
	return slots, err
}
