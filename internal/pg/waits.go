package pg

import (
	"context"
	"errors"
	"os"
	"strconv"
	"time"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/probe"
)

// Waits lists what a shutdown or promotion of an instance would wait for, as far as the querying role can see.
type Waits struct {
	Silent  []WALSender // WAL senders whose client has WAL to confirm and has not replied for silentFor
	Queries []Session   // sessions that block a standby's replay

	SlowRestore probe.Result[bool] // restore_command did not answer within RestoreTimeout; asked of the local instance only

	// KeepsFrom is the oldest segment of a standby that leaves archiving to the primary; empty for any other instance.
	KeepsFrom probe.Result[string]
}

// LacksSegment reports whether segment is older than keepsFrom, so that the standby has removed it or never had it. PostgreSQL removes
// segments by number, regardless of timeline.
func LacksSegment(keepsFrom, segment string) bool {
	return len(segment) > 8 && len(keepsFrom) > 8 && segment[8:] < keepsFrom[8:]
}

// keepsFromSQL finds a standby's oldest segment. It excludes archive_mode=always, with which a standby removes nothing
// unarchived.
const keepsFromSQL = `SELECT (SELECT name FROM pg_catalog.pg_ls_waldir()
WHERE pg_catalog.pg_is_in_recovery() AND pg_catalog.current_setting('archive_mode') = 'on' AND name ~ '^[0-9A-F]{24}$'
ORDER BY pg_catalog.substr(name, 9) COLLATE "C" LIMIT 1)`

// silentFor is longer than a working receiver takes to reply.
const silentFor = 3 * time.Second

const replayWaitsSQL = `SELECT FROM pg_catalog.pg_stat_activity
WHERE backend_type = 'startup' AND (wait_event LIKE 'RecoveryConflict%' OR wait_event_type IN ('Lock', 'BufferPin'))`

// Waits queries the server's Waits. A role without pg_read_all_stats sees no WAL senders and no queries.
func (c *Conn) Waits(ctx context.Context) (w Waits, err error) {
	if w.Silent, err = c.queryWALSenders(ctx, walSendersSQL+` WHERE r.sent_lsn > r.flush_lsn AND pg_catalog.clock_timestamp() - r.reply_time > interval '`+
		strconv.Itoa(int(silentFor.Seconds()))+` seconds'`); err != nil {
		return w, err
	}
	r, err := c.single(ctx, keepsFromSQL, 1)
	w.KeepsFrom = probe.Of(r.text(0), err)
	tables, err := c.query(ctx, replayWaitsSQL)
	if err != nil || len(tables) != 1 || len(tables[0]) == 0 {
		return w, err
	}
	w.Queries, err = c.Conflicts(ctx, 0)
	return w, err
}

// Waits connects to the running instance, queries its Waits and tests restore_command.
func (i *Instance) Waits(ctx context.Context) (Waits, error) {
	c, err := i.Connect(ctx)
	if err != nil {
		return Waits{}, err
	}
	defer c.Close()
	w, err := c.Waits(ctx)
	if err == nil {
		w.SlowRestore = probe.Of(i.restoresSlowly(ctx, c))
	}
	return w, err
}

// RestoreTimeout is how long restore_command may take to report a missing file.
const RestoreTimeout = time.Second

// restoresSlowly reports whether restore_command times out on the request that a promotion makes: the history file of a
// timeline that does not exist. A streaming standby never runs the command, so nothing else would show that it hangs.
func (i *Instance) restoresSlowly(ctx context.Context, c *Conn) (bool, error) {
	r, err := c.single(ctx, "SHOW restore_command", 1)
	if err != nil || r.text(0) == "" {
		return false, err
	}
	if end, bounded := ctx.Deadline(); bounded && time.Until(end) < RestoreTimeout {
		return false, errors.New("no time was left to try restore_command")
	}
	ctx, cancel := context.WithTimeout(ctx, RestoreTimeout)
	defer cancel()
	_, err = i.runWALCommand(ctx, r.text(0), "FFFFFFFF.history", os.DevNull)
	if IsTimeout(err) {
		return true, nil
	}
	return false, err
}

// WaitsAt queries the Waits of another node's server; see ConnectRemote.
func (cl *Remote) WaitsAt(ctx context.Context, at conninfo.Conninfo) (Waits, error) {
	c, err := cl.ConnectRemote(ctx, at)
	if err != nil {
		return Waits{}, err
	}
	defer c.Close()
	return c.Waits(ctx)
}
