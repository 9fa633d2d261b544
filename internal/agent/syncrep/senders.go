package syncrep

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// The wait for walsenders to exit: its bound, and the time between two signals.
const (
	endSendersTimeout  = time.Second
	endSendersInterval = 50 * time.Millisecond
)

// BeforeStart handles the pre-start notification on the primary: it ends the walsenders that are left from the last run of the
// standbys that are about to start. PostgreSQL counts connections, not names, and keeps that of a lost node until
// wal_sender_timeout. With ANY 2, one standby would otherwise confirm a waiting commit twice.
//
// The signal is repeated: after the first one, a walsender with a full buffer blocks while it sends its error message.
func (sy *Keeper) BeforeStart(ctx context.Context) error {
	if !sy.Req.IsPromoted() {
		return nil
	}
	wait, cancel := context.WithTimeout(ctx, endSendersTimeout)
	defer cancel()
	err := timing.Poll(wait, endSendersInterval, func() (gone bool, err error) {
		senders := sy.Server.WALSendersTo(ctx, sy.Req.Notify.Start)
		for _, sender := range senders {
			sy.Log.Infof("%s is about to be started: the walsender of its last run is told to end", sender.Name)
			err = errors.Join(err, sy.DB.EndSender(pg.Worker{PID: sender.PID}))
		}
		return len(senders) == 0, err
	})
	if err != nil {
		return fmt.Errorf("a standby's old walsender is left to wal_sender_timeout: %w", err)
	}
	return nil
}
