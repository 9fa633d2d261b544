package pg

import (
	"context"
	"errors"

	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/wal"
)

// withCopied extends the WAL of a running standby by what package walcopy has added, which SQL does not show before it is replayed.
// unreplayed reports that complete records of that are left, or may be.
func withCopied(ctx context.Context, i *Instance, replayed, known wal.Position, segment uint64) (end wal.Position, unreplayed bool) {
	ctx, cancel := context.WithTimeout(ctx, localEndWait)
	defer cancel()
	var note walfile.Copied
	var found bool
	_ = i.asUser(func() error { note, found = walfile.ReadCopied(i.path("pg_wal")); return nil })
	if !found || note.Until <= known.LSN {
		return known, false
	}
	if pid, err := i.ReadPidFile(); err == nil && pid.PID != note.Postmaster {
		return known, false
	}
	var whole wal.LSN
	err := i.asUser(func() (err error) {
		end, whole, err = i.walDir(i.newestFrom(replayed), segment).CopiedEnd(ctx, replayed.LSN, note)
		return err
	})
	if end.LSN <= known.LSN {
		end = known
	}
	return end, whole > replayed.LSN || !errors.Is(err, walfile.ErrEnd)
}
