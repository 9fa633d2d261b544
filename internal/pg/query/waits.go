package query

import (
	"context"
	"strconv"
	"time"

	"pgsqlms/internal/sys/maybe"
)

// Waits lists what a shutdown or promotion of an instance would wait for, as far as the querying role can see.
type Waits struct {
	Silent  []WALSender // WAL senders whose client has WAL to confirm and has not replied for silentFor
	Queries []Session   // a standby's readers, the oldest first, if its replay waits for one of them

	// of one call of restore_command, at most pg.RestoreTimeout; asked of the local instance only
	RestoreTime maybe.Result[time.Duration]
}

// silentFor is longer than a working receiver takes to reply. Without --synchronous, pg_receivewal replies only every
// 10 s by default, and has unflushed WAL until a segment is full.
const silentFor = 15 * time.Second

// Waits queries the server's Waits. A role without pg_read_all_stats sees no WAL senders and no queries.
func (c *Conn) Waits(ctx context.Context) (w Waits, err error) {
	if w.Silent, err = c.queryWALSenders(ctx,
		walSendersSQL+` WHERE r.sent_lsn > r.flush_lsn AND pg_catalog.clock_timestamp() - r.reply_time > interval '`+
			strconv.Itoa(int(silentFor.Seconds()))+` seconds'`); err != nil {
		return w, err
	}
	w.Queries, err = c.blockingReaders(ctx)
	return w, err
}
