package datadir

import (
	"context"
	"errors"

	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/sys/runner"
)

// WithCopied extends the WAL of a running standby by what package walcopy has added, which SQL does not show before it
// is replayed. unreplayed reports that complete records of that are left, or may be.
func (d *Dir) WithCopied(
	ctx context.Context, replayed, known wal.Position, segment uint64,
) (end wal.Position, unreplayed bool) {
	ctx, cancel := runner.WithTimeout(ctx, localEndWait)
	defer cancel()
	note, found := d.copiedBeyond(known.LSN)
	if !found {
		return known, false
	}
	var whole wal.LSN
	err := d.AsUser(func() (err error) {
		end, whole, err = d.walDir(d.newestFrom(replayed), segment).CopiedEnd(ctx, replayed.LSN, note)
		return err
	})
	if end.LSN <= known.LSN {
		end = known
	}
	return end, whole > replayed.LSN || !errors.Is(err, walfile.ErrEnd)
}

// copiedBeyond returns the note of package walcopy, if WAL beyond an LSN may have been added since the server's start.
func (d *Dir) copiedBeyond(at wal.LSN) (note walfile.Copied, found bool) {
	if err := d.AsUser(func() (err error) {
		note, err = walfile.ReadCopied(d.Path("pg_wal"))
		return err
	}); err != nil {
		return walfile.Copied{}, true // an unreadable note may say anything
	}
	if note.Until <= at {
		return note, false
	}
	pid, err := d.processes.ReadPidFile()
	return note, err != nil || pid.PID == note.Postmaster
}
