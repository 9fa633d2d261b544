package promotion

import (
	"context"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/wal"
)

// Attempt is one under way, ordered by this action or by one before it.
type Attempt struct {
	Conn       system.Conn  // nil where the instance cannot be asked
	Before     wal.Timeline // the newest one when it was ordered
	ordered    bool         // PostgreSQL has been told
	MayRestart bool

	looked time.Time // for what holds it up
	doing  activity  // of the startup process
	ended  []int     // sessions
}

func (p *Attempt) Close() {
	if p.Conn != nil {
		p.Conn.Close()
		p.Conn = nil
	}
}

// Order tells PostgreSQL to promote.
func (pr *Promoter) Order(ctx context.Context, p *Attempt) error {
	err := pr.db.Promote(ctx)
	p.ordered = err == nil
	return err
}

// AwaitWrites waits until the instance accepts writes, and clears away what holds it up.
func (pr *Promoter) AwaitWrites(ctx context.Context, p *Attempt) error {
	p.looked = time.Now()
	p.doing.since = p.looked
	return timing.Poll(ctx, timing.PollInterval, func() (bool, error) {
		if done, err := pr.acceptsWrites(ctx, p); done || err != nil {
			return done, err
		}
		if time.Since(p.looked) < obstacleInterval {
			return false, nil
		}
		p.looked = time.Now()
		return false, pr.endObstacles(ctx, p)
	})
}

// acceptsWrites asks over the connection that was open before: a promotion does not close
// it. Without one, the files tell.
func (pr *Promoter) acceptsWrites(ctx context.Context, p *Attempt) (bool, error) {
	if p.Conn == nil {
		return pr.db.PromotedByFiles(ctx, p.Before)
	}
	inRecovery, err := p.Conn.InRecovery(ctx)
	return err == nil && !inRecovery, err
}
