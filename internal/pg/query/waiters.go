package query

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"pgsqlms/internal/pg/process"
)

// waitersSQL lists "pid=wait" of the processes that wait for storage:
//   - any that writes WAL, or waits for the lock to do so. Opening and renaming a segment have no wait event;
//   - the WAL writer, or a transaction that writes, without a wait event, for the same reason;
//   - a session that writes a data file. If one file system has it all, a session may hang there before it has any WAL
//     to write.
const waitersSQL = `(
SELECT pg_catalog.string_agg(pid || '=' || wait, ' ')
FROM (SELECT pid, backend_type, backend_xid,
             COALESCE(pg_catalog.lower((wait_event_type || '/' || wait_event) COLLATE "C"), '') AS wait
      FROM pg_catalog.pg_stat_get_activity(NULL)) AS process
WHERE wait IN ('io/walwrite', 'io/walsync', 'io/walinitwrite', 'io/walinitsync', 'lwlock/walwrite',
    'lwlock/walwritelock')
   OR (backend_type = 'walwriter' OR backend_xid IS NOT NULL) AND wait = ''
   OR backend_type = 'client backend' AND wait IN ('io/datafileextend', 'io/datafilewrite', 'io/slruwrite'))`

// maxWaiters limits how many waiters are returned. If the storage hangs, any one of them shows it.
const maxWaiters = 8

// readWaiters parses the result of waitersSQL, with the writers of WAL first. If there is a writer, those waiting for
// its lock are omitted: they would appear stuck while it makes progress.
func readWaiters(text string) (found []process.Waiter) {
	for word := range strings.FieldsSeq(text) {
		number, wait, _ := strings.Cut(word, "=")
		if pid, err := strconv.Atoi(number); err == nil {
			found = append(found, process.Waiter{PID: pid, Wait: process.Wait(wait)})
		}
	}
	if slices.ContainsFunc(found, func(w process.Waiter) bool { return w.Wait.IsWALIO() }) {
		found = slices.DeleteFunc(found, func(w process.Waiter) bool { return w.Wait.IsWALLock() })
	}
	rank := func(w process.Waiter) int {
		if w.Wait.IsWALIO() {
			return 0
		}
		return 1
	}
	slices.SortFunc(found, func(a, b process.Waiter) int { return cmp.Or(rank(a)-rank(b), a.PID-b.PID) })
	return found[:min(len(found), maxWaiters)]
}
