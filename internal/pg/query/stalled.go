package query

import (
	"slices"

	"pgsqlms/internal/pg/wal"
)

// Stall describes the commits that wait for synchronous standbys. It is zero unless some have waited for a while.
type Stall struct {
	Commits  int
	Standbys []string // the connected standbys that are behind, and have reported no progress meanwhile
}

// waitingCommitsSQL counts the commits that wait for a standby, and whose statement is 2 s old. On a busy primary some
// commit waits at any moment, and PostgreSQL does not tell since when.
const waitingCommitsSQL = `(SELECT pg_catalog.count(*) FROM pg_catalog.pg_stat_activity
        WHERE wait_event = 'SyncRep'
          AND COALESCE(query_start, backend_start) < pg_catalog.clock_timestamp() - interval '2 s')`

// StallBetween compares two reports of a primary. One is not enough: the statement of a bulk load is old, too, when its
// commit has just begun to wait. The replay counts as progress, because commits wait for it with synchronous_commit =
// remote_apply.
func StallBetween(before, after Report) (s Stall) {
	if s.Commits = min(before.WaitingCommits, after.WaitingCommits); s.Commits == 0 {
		return s
	}
	lsns := func(row StandbyReport) [3]wal.LSN {
		return [3]wal.LSN{orZero(row.Write), orZero(row.Flush), orZero(row.Replay)}
	}
	for _, now := range after.Standbys {
		unchanged := func(was StandbyReport) bool {
			return was.ApplicationName == now.ApplicationName && lsns(was) == lsns(now)
		}
		if orZero(now.Replay) < before.End.LSN && slices.ContainsFunc(before.Standbys, unchanged) {
			s.Standbys = append(s.Standbys, now.ApplicationName)
		}
	}
	return s
}
