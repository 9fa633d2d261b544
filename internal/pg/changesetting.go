package pg

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/wal"
)

// settingWait is how long a server may take to apply a changed setting. A reload takes only a moment.
const settingWait = time.Second

// ChangeSetting changes a setting with ALTER SYSTEM, also on a standby, and returns once the new value is in effect. It fails
// if start_opts overrides the setting or PostgreSQL cannot read a configuration file.
func (c *Conn) ChangeSetting(ctx context.Context, name, value string) error {
	if _, err := c.query(ctx, "ALTER SYSTEM SET "+name+" = "+Literal(value)); err != nil {
		return err
	}
	if _, err := c.query(ctx, "SELECT pg_catalog.pg_reload_conf()"); err != nil {
		return err
	}
	ctx, cancel := command.WithTimeout(ctx, settingWait)
	defer cancel()
	for {
		r, err := c.single(ctx, "SELECT pg_catalog.current_setting("+Literal(name)+")", 1)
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

// waitingCheckpointerSQL finds the checkpointer if it is idle. The checkpointer tells the sessions whether commits wait for
// standbys at all (SyncRepUpdateSyncStandbysDefined in syncrep.c). It applies changed settings before it sleeps: between
// checkpoints, and within one that is ahead of schedule.
const waitingCheckpointerSQL = `
SELECT pid FROM pg_catalog.pg_stat_activity
WHERE backend_type = 'checkpointer' AND wait_event IN ('CheckpointerMain', 'CheckpointWriteDelay')`

// CommitsWaitFrom returns an LSN on a primary after which every commit obeys the synchronous_standby_names that an earlier
// action set. It returns zero while commits may still use an older value.
func (i *Instance) CommitsWaitFrom(ctx context.Context, conn *Conn) (wal.LSN, error) {
	checkpointer, err := conn.query(ctx, waitingCheckpointerSQL)
	if err != nil || len(checkpointer) != 1 || len(checkpointer[0]) != 1 {
		return 0, err
	}
	// A checkpointer that the reload woke but that has not been scheduled yet still shows the wait event.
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
