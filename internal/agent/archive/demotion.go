package archive

import (
	"context"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/datadir"
)

// catchUpTimeout is how long a demotion is put off for the archiver. A busy one may never run out of files.
const catchUpTimeout = 5 * time.Second

// AwaitArchiver waits until a primary has archived its full segments, and reports whether there were any. A shutdown
// would wait for them, too, but no client could write meanwhile. It still archives the segment that it ends.
func (ar *Keeper) AwaitArchiver(ctx context.Context, conn system.Conn) (waited bool) {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	status, err := conn.Status(ctx)
	if err != nil {
		return false
	}
	h, err := ar.Server.History(status.Current.Timeline)
	if err != nil {
		return false
	}
	err = timing.Poll(ctx, pollInterval, func() (bool, error) {
		files, err := ar.DB.WALFiles(h)
		behind := slices.ContainsFunc(files, func(f datadir.WALFile) bool { return f.Mark == datadir.ArchiveReady })
		waited = waited || behind
		return !behind, err
	})
	if err != nil {
		ar.Log.Infof("the shutdown may have to wait for archive_command: %v", err)
	}
	return waited
}
