package pg

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
)

// Checkup connects to the running instance as the system user and runs Conn.Checkup.
func (i *Instance) Checkup(ctx context.Context) (query.Checkup, error) {
	c, err := i.Connect(ctx)
	if err != nil {
		return query.Checkup{}, err
	}
	defer c.Close()
	return c.Checkup(ctx)
}

// Subscriptions connects to the running instance as the system user and runs Conn.Subscriptions.
func (i *Instance) Subscriptions(ctx context.Context) ([]query.Subscription, error) {
	c, err := i.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Subscriptions(ctx)
}

// ConfiguredStatus returns the settings in a standby's Status, as its configuration files have them.
func (i *Instance) ConfiguredStatus(ctx context.Context) (query.Status, error) {
	found, err := i.Settings(ctx, "synchronous_standby_names", "max_wal_senders", "recovery_min_apply_delay",
		"primary_conninfo")
	if err != nil {
		return query.Status{}, err
	}
	delay, err := strconv.ParseInt(found["recovery_min_apply_delay"], 10, 32)
	if err != nil {
		return query.Status{}, fmt.Errorf("recovery_min_apply_delay: %w", err)
	}
	major, _ := i.Version() // postgres has just read the same file
	return query.Status{
		MayCopySlots: major >= query.SlotSyncMajor,
		InRecovery:   true, SynchronousStandbyNames: found["synchronous_standby_names"],
		NoWALSenders: found["max_wal_senders"] == "0",
		ApplyDelay:   time.Duration(delay) * time.Millisecond, Route: conninfo.RouteOf(found["primary_conninfo"]),
	}, nil
}

// Report connects to the running instance as the system user and queries its Report.
func (i *Instance) Report(ctx context.Context) (query.Report, error) {
	c, err := i.Connect(ctx)
	if err != nil {
		return query.Report{}, err
	}
	defer c.Close()
	r, err := c.Report(ctx)
	r.ActualAddress = c.ActualAddress
	return r, err
}

// WALSenders returns the instance's WAL senders. A server that is shutting down waits for them but accepts no queries,
// so call this before the shutdown.
func (i *Instance) WALSenders(ctx context.Context) ([]query.WALSender, error) {
	c, err := i.Connect(ctx)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.WALSenders(ctx)
}
