package query

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/sys/runner"
)

// settingWait is how long a server may take to apply a changed setting. A reload takes only a moment.
const settingWait = time.Second

// ChangeSetting changes a setting with ALTER SYSTEM, also on a standby, and returns once the new value is in effect. It
// fails if start_opts overrides the setting or PostgreSQL cannot read a configuration file.
func (c *Conn) ChangeSetting(ctx context.Context, name, value string) error {
	if _, err := c.Query(ctx, "ALTER SYSTEM SET "+name+" = "+Literal(value)); err != nil {
		return err
	}
	if _, err := c.Query(ctx, "SELECT pg_catalog.pg_reload_conf()"); err != nil {
		return err
	}
	ctx, cancel := runner.WithTimeout(ctx, settingWait)
	defer cancel()
	for {
		r, err := c.Single(ctx, "SELECT pg_catalog.current_setting("+Literal(name)+", true)", 1)
		switch {
		case err != nil:
			return fmt.Errorf("%s was changed to %q, and the server does not go by it: %w", name, value, err)
		case r.Text(0) == value, value == AgentsOn && r.Text(0) == "on":
			return nil
		}
		if runner.Pause(ctx, 5*time.Millisecond) != nil {
			return fmt.Errorf("%s was changed to %q by ALTER SYSTEM, and is still %q", name, value, r.Text(0))
		}
	}
}
