package syncrep

import (
	"context"
	"fmt"
)

// BeforeStart handles the pre-start notification on the primary: it ends the walsenders that are left from the last run of the
// standbys that are about to start. PostgreSQL counts connections, not names, and keeps that of a lost node until
// wal_sender_timeout. With ANY 2, one standby would otherwise confirm a waiting commit twice.
func (sy *Keeper) BeforeStart(ctx context.Context) error {
	if !sy.Req.IsPromoted() {
		return nil
	}
	if err := sy.Server.EndWALSendersTo(ctx, sy.Req.Notify.Start, "is about to be started again"); err != nil {
		return fmt.Errorf("a standby's old walsender is left to wal_sender_timeout: %w", err)
	}
	return nil
}
