package query

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/excerpt"
)

// receiverPollInterval is the pause between checks whether a WAL receiver has exited.
const receiverPollInterval = 5 * time.Millisecond

// receivesSQL checks for a row in pg_stat_wal_receiver, which exists while the receiver is connected. Any role can see
// that. The receiver of a cascading standby does not count: it stays connected, and gets only what its upstream has
// flushed.
const receivesSQL = `
SELECT EXISTS (SELECT FROM ` + connectedReceiverSQL + `) AND NOT EXISTS (
         SELECT FROM pg_catalog.pg_settings
         WHERE name = 'primary_conninfo' AND pg_catalog.strpos(setting, '` + conninfo.UpstreamMark + `') > 0),
       (pg_catalog.pg_control_system()).system_identifier`

func (c *Conn) AwaitNoReceiver(ctx context.Context, system string) error {
	for seen := false; ; seen = true {
		r, err := c.Single(ctx, receivesSQL, 2)
		switch {
		case err != nil && seen:
			return fmt.Errorf("its WAL receiver is still connected: %w", err)
		case err != nil:
			return err
		case r.Text(1) != system:
			return fmt.Errorf("found the system identifier %s, expected %s", excerpt.Of(r.Text(1)), system)
		case !r.Bool(0):
			return nil
		}
		_ = runner.Pause(ctx, receiverPollInterval) // if ctx has ended, the next query fails
	}
}
