package query

import (
	"context"
	"math"
	"strconv"
	"strings"
	"time"
)

// CheckpointTimeout queries checkpoint_timeout over a replication connection.
func (c *Conn) CheckpointTimeout(ctx context.Context) (time.Duration, error) {
	r, err := c.Single(ctx, "SHOW checkpoint_timeout", 1)
	return min(parseTime(r.Text(0)), longestCheckpoint), err
}

// longestCheckpoint is the maximum of checkpoint_timeout.
const longestCheckpoint = 24 * time.Hour

// timeUnits are the units in which PostgreSQL shows a setting; it picks the largest that gives a whole number
// (time_unit_conversion_table in guc.c).
var timeUnits = map[string]time.Duration{
	"ms": time.Millisecond, "s": time.Second, "min": time.Minute, "h": time.Hour, "d": 24 * time.Hour,
}

// parseTime parses a value such as "5min"; 0 for anything else.
func parseTime(text string) time.Duration {
	name := strings.TrimLeft(text, "0123456789")
	n, _ := strconv.ParseInt(strings.TrimSuffix(text, name), 10, 64)
	unit := timeUnits[name]
	return min(time.Duration(n), math.MaxInt64/max(unit, 1)) * unit
}
