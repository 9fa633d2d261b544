package datadir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"

	"pgsqlms/internal/pg/wal"
)

// controlImage is the contents of pg_control: the fields of ControlFileData (pg_control.h), their checksum, and zeros.
// Most offsets depend on the version and the architecture, so fields are found by the values that pg_controldata shows.
type controlImage []byte

const (
	// stateOffset follows the system identifier and two version numbers, in every version.
	stateOffset = 16

	// atomicSize is one disk sector, within which the checksum ends (PG_CONTROL_MAX_SAFE_SIZE).
	atomicSize = 512
)

// The values of DBState that a primary has until it is shut down cleanly.
const (
	dbShuttingDown  = 3
	dbCrashRecovery = 4
	dbInProduction  = 6
)

var errControlLayout = errors.New("pg_control has an unknown layout")

// isOfCrashedPrimary tells, for an instance that is down, whether it has crashed as a primary. That saves every other
// start a run of pg_controldata.
func (c controlImage) isOfCrashedPrimary() bool {
	if len(c) != ControlSize {
		return false
	}
	state := binary.NativeEndian.Uint32(c[stateOffset:])
	return state == dbInProduction || state == dbShuttingDown || state == dbCrashRecovery
}

// withMinRecovery returns a copy in which the minimum recovery point, which is now at old, has the given LSN.
func (c controlImage) withMinRecovery(old wal.Position, lsn wal.LSN) (controlImage, error) {
	order := binary.NativeEndian
	changed := controlImage(bytes.Clone(c))
	fields := changed.fields()
	point := order.AppendUint32(order.AppendUint64(nil, uint64(old.LSN)), uint32(old.Timeline))
	if bytes.Count(fields, point) != 1 {
		return nil, errControlLayout
	}
	order.PutUint64(fields[bytes.Index(fields, point):], uint64(lsn))
	order.PutUint32(changed[len(fields):], checksum(fields))
	return changed, nil
}

// fields returns the bytes before the checksum, or nil if no valid checksum precedes the final zeros.
func (c controlImage) fields() []byte {
	used := len(bytes.TrimRight(c, "\x00"))
	for at := (used - 1) / crc32.Size * crc32.Size; at < atomicSize; at += crc32.Size { // a checksum may be zero
		if binary.NativeEndian.Uint32(c[at:]) == checksum(c[:at]) {
			return c[:at]
		}
	}
	return nil
}

func checksum(fields []byte) uint32 { return crc32.Checksum(fields, crc32.MakeTable(crc32.Castagnoli)) }
