package pg

import (
	"context"
	"errors"
	"os"
	"strconv"
	"time"

	"pgsqlms/internal/probe"
)

// Waits is for whom a shutdown or a promotion of an instance would wait, as far as the role that
// it is asked by may know.
type Waits struct {
	Silent  []Listener // who receives WAL, and has not answered for silentFor though there is some to take
	Queries []Session  // for which the replay of a standby waits

	SlowRestore probe.Result[bool] // restore_command did not answer within RestoreAnswer; asked of the local instance only

	// KeepsFrom is the oldest segment of a standby that leaves archiving to the primary; empty for any other instance.
	KeepsFrom probe.Result[string]
}

// Lacks reports whether a standby that keeps WAL from one segment on has removed another one, or never had it. PostgreSQL
// removes by the number, whatever the timeline.
func Lacks(keepsFrom, segment string) bool {
	return len(segment) > 8 && len(keepsFrom) > 8 && segment[8:] < keepsFrom[8:]
}

// keepsFromSQL leaves out archive_mode=always, with which a standby removes nothing that it has not archived.
const keepsFromSQL = `SELECT (SELECT name FROM pg_catalog.pg_ls_waldir()
WHERE pg_catalog.pg_is_in_recovery() AND pg_catalog.current_setting('archive_mode') = 'on' AND name ~ '^[0-9A-F]{24}$'
ORDER BY pg_catalog.substr(name, 9) COLLATE "C" LIMIT 1)`

// silentFor is more than a receiver that reads takes to answer what it is sent.
const silentFor = 3 * time.Second

const replayWaitsSQL = `SELECT FROM pg_catalog.pg_stat_activity
WHERE backend_type = 'startup' AND (wait_event LIKE 'RecoveryConflict%' OR wait_event_type IN ('Lock', 'BufferPin'))`

// Waits asks for it. A role that is blind (see Report) sees no receivers and no queries.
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

// Waits connects to the running instance and asks it.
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

// RestoreAnswer is what restore_command gets to say that a file is not there.
const RestoreAnswer = time.Second

// restoresSlowly asks restore_command what a promotion asks it: for the history of a timeline that there is not. A standby that
// streams does not run it, so nothing else shows that it hangs.
func (i *Instance) restoresSlowly(ctx context.Context, c *Conn) (bool, error) {
	r, err := c.single(ctx, "SHOW restore_command", 1)
	if err != nil || r.text(0) == "" {
		return false, err
	}
	if end, bounded := ctx.Deadline(); bounded && time.Until(end) < RestoreAnswer {
		return false, errors.New("no time was left to try restore_command")
	}
	ctx, cancel := context.WithTimeout(ctx, RestoreAnswer)
	defer cancel()
	_, err = i.runWALCommand(ctx, r.text(0), "FFFFFFFF.history", os.DevNull)
	if IsTimeout(err) {
		return true, nil
	}
	return false, err
}

// WaitsAt asks the server on another node, see Neighbour.
func (i *Instance) WaitsAt(ctx context.Context, conninfo Conninfo) (Waits, error) {
	c, err := i.Neighbour(ctx, conninfo)
	if err != nil {
		return Waits{}, err
	}
	defer c.Close()
	return c.Waits(ctx)
}
