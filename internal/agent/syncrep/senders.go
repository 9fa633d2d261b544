package syncrep

import (
	"context"
	"fmt"
)

// BeforeStart handles the pre-start notification on the primary: it ends the walsenders that are left from the last run
// of the standbys that are about to start. PostgreSQL counts connections, not names, and keeps the connection of a lost
// node until wal_sender_timeout.
//
// Example: the list is ANY 2 (n2, n3). n2 confirms a commit that still waits for n3, and loses power. n2 is started
// again, and confirms the commit on its new connection, too. n1 would acknowledge the commit, and an election by the
// vote of n3 would lose it.
func (c *Changer) BeforeStart(ctx context.Context) error {
	if !c.Req.IsPromoted() {
		return nil
	}
	if err := c.Server.EndWALSendersTo(ctx, c.Req.Notify.Start, "is about to be started again"); err != nil {
		return fmt.Errorf("a standby's old walsender is left to wal_sender_timeout: %w", err)
	}
	return nil
}
