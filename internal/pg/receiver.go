package pg

import (
	"context"
	"slices"
	"strconv"
	"syscall"
)

// RestartReceiver terminates a standby's WAL receiver, if one runs, and reports whether it did. The startup process then starts
// a new one. A receiver connecting to an address that has since moved would wait for the kernel's retransmissions, whose
// intervals double; one whose primary died would wait for wal_receiver_timeout.
//
// pg_stat_wal_receiver does not show a receiver that is not connected yet, so it is looked up in pg_stat_activity and must be
// the postmaster's child.
func (i *Instance) RestartReceiver(ctx context.Context) (bool, error) {
	return i.endReceiver(ctx, "SELECT pid FROM pg_catalog.pg_stat_activity WHERE backend_type = 'walreceiver'")
}

func (i *Instance) endReceiver(ctx context.Context, which string) (bool, error) {
	pid, err := i.receiver(ctx, which)
	if err != nil || pid == 0 {
		return false, err
	}
	found, err := i.Processes()
	if err != nil || !slices.Contains(found.Children, pid) {
		return false, err
	}
	return true, i.Signal(syscall.SIGTERM, pid)
}

// receiver returns the process that a query finds, zero if it finds none.
func (i *Instance) receiver(ctx context.Context, which string) (int, error) {
	c, err := i.Connect(ctx)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	tables, err := c.query(ctx, which)
	if err != nil || len(tables) != 1 || len(tables[0]) != 1 {
		return 0, err
	}
	return strconv.Atoi(tables[0][0].text(0))
}
