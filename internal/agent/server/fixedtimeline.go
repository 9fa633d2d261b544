package server

import (
	"context"

	"pgsqlms/internal/pg/wal"
)

// StartOnTimeline is StartAfterCrash for a standby that is to stay on timeline t, whatever history files it has. The
// next start follows the latest timeline again.
//
// It runs without restore_command. The cluster may have skipped t, and PostgreSQL would replace this node's history
// file of t by the archive's placeholder.
func (s *Server) StartOnTimeline(ctx context.Context, t wal.Timeline) (replaying bool, err error) {
	s.Log.Warnf("PostgreSQL refuses the newest timeline, which does not continue the WAL in %s: it is started on "+
		"timeline %d, "+
		"because an election may need this node's vote", s.Conf.DataDir, t)
	return s.withoutArchive().withSetting("recovery_target_timeline", t.String()).startStandby(ctx, replayWait)
}
