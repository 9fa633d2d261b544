package promotion

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// Attempt is a promotion in progress, requested by this action or by an earlier one.
type Attempt struct {
	Conn       system.Conn  // nil if the server cannot be queried
	Before     wal.Timeline // the newest timeline when the promotion was requested
	ordered    bool         // PostgreSQL has been signalled
	MayRestart bool         // the standby may be restarted without restore_command

	checkedAt       time.Time // the last check for obstacles
	startupActivity activity  // of the startup process
	endedPIDs       []int     // the archivers whose command was ended
}

// Close closes the connection, if there is one.
func (a *Attempt) Close() {
	if a.Conn != nil {
		a.Conn.Close()
		a.Conn = nil
	}
}

// Order tells PostgreSQL to promote.
func (p *Promoter) Order(ctx context.Context, a *Attempt) error {
	err := p.DB.Promote(ctx)
	a.ordered = err == nil
	return err
}

// AwaitWrites waits until the server accepts writes, and ends what holds up the promotion.
func (p *Promoter) AwaitWrites(ctx context.Context, a *Attempt) error {
	a.checkedAt = time.Now()
	a.startupActivity.since = a.checkedAt
	return timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		if done, err := p.acceptsWrites(ctx, a); done || err != nil {
			return done, err
		}
		if time.Since(a.checkedAt) < obstacleInterval {
			return false, nil
		}
		a.checkedAt = time.Now()
		return false, p.endObstacles(ctx, a)
	})
}

// acceptsWrites reports whether the promotion is complete. It uses the connection that was open before, which a
// promotion does not close, or else the files. PostgreSQL itself may cancel that connection's query, like any other
// that conflicts with the replay.
func (p *Promoter) acceptsWrites(ctx context.Context, a *Attempt) (bool, error) {
	if a.Conn != nil {
		inRecovery, err := a.Conn.InRecovery(ctx)
		if err == nil || query.IsTimeout(err) {
			return err == nil && !inRecovery, err
		}
		p.Log.Infof("the promotion of %s is followed by its files: %v", p.Conf.DataDir, err)
		a.Close()
	}
	return p.DB.PromotedByFiles(ctx, a.Before)
}
