package syncrep

import (
	"context"
	"errors"

	"pgsqlms/internal/pg"
)

// BeforeStart handles the pre-start notification on the primary: it ends the walsenders that are left from the last run of the
// standbys that are about to start. PostgreSQL counts connections, not names, and keeps that of a lost node until
// wal_sender_timeout. With ANY 2, one standby would otherwise confirm a waiting commit twice.
func (sy *Keeper) BeforeStart(ctx context.Context) (err error) {
	if !sy.req.IsPromoted() {
		return nil
	}
	for _, sender := range sy.server.WALSendersTo(ctx, sy.req.Notify.Start) {
		sy.log.Infof("%s is about to be started: the walsender of its last run is ended", sender.Name)
		err = errors.Join(err, sy.db.EndSender(pg.Worker{PID: sender.PID}))
	}
	return err
}
