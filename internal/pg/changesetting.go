package pg

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"pgsqlms/internal/wal"
)

// settingWait is what a server gets to take a setting over that was changed: it reads its files in a moment.
const settingWait = time.Second

// ChangeSetting changes a setting by ALTER SYSTEM, on a standby, too, and returns when the server goes by it. One that
// start_opts or a file that PostgreSQL cannot read keep as it is makes that an error.
func (c *Conn) ChangeSetting(ctx context.Context, name, value string) error {
	// A backslash is none of SQL's in such a literal, but in one of a server whose standard_conforming_strings is off.
	if _, err := c.query(ctx, "SET standard_conforming_strings = on"); err != nil {
		return err
	}
	if _, err := c.query(ctx, "ALTER SYSTEM SET "+name+" = "+literal(value)); err != nil {
		return err
	}
	if _, err := c.query(ctx, "SELECT pg_catalog.pg_reload_conf()"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, settingWait)
	defer cancel()
	for {
		r, err := c.single(ctx, "SELECT pg_catalog.current_setting('"+name+"')", 1)
		switch {
		case err != nil:
			return fmt.Errorf("%s was changed to %q, and the server does not go by it: %w", name, value, err)
		case r.text(0) == value:
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s was changed to %q by ALTER SYSTEM, and is still %q", name, value, r.text(0))
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// The checkpointer tells the sessions whether commits wait for standbys at all (SyncRepUpdateSyncStandbysDefined in
// syncrep.c). It reads changed settings before it waits: between two checkpoints, and within one that is ahead of its time.
const waitingCheckpointerSQL = `
SELECT pid FROM pg_catalog.pg_stat_activity
WHERE backend_type = 'checkpointer' AND wait_event IN ('CheckpointerMain', 'CheckpointWriteDelay')`

// CommitsWaitFrom returns a place in a primary's WAL: each commit after it goes by synchronous_standby_names as it was changed
// by an earlier action. It is zero as long as commits may still pass by an older value.
func (i *Instance) CommitsWaitFrom(ctx context.Context, conn *Conn) (wal.LSN, error) {
	checkpointer, err := conn.query(ctx, waitingCheckpointerSQL)
	if err != nil || len(checkpointer) != 1 || len(checkpointer[0]) != 1 {
		return 0, err
	}
	// One that was woken by the change, and has had no processor since, is still said to wait.
	pid, err := strconv.Atoi(checkpointer[0][0].text(0))
	if err != nil {
		return 0, err
	}
	if sleeps, err := i.Sleeps(pid); err != nil || !sleeps {
		return 0, err
	}
	r, err := conn.single(ctx, "SELECT pg_catalog.pg_current_wal_lsn()", 1)
	if err != nil {
		return 0, err
	}
	return wal.ParseLSN(r.text(0))
}
