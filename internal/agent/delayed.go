package agent

import (
	"context"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg/query"
)

// publishDelay publishes the delay of a standby that was just started, before any election can follow. Without an
// answer the monitors do that.
func (a *agent) publishDelay(ctx context.Context) {
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	if status, err := a.Server.Status(wait); err == nil {
		a.Delay.Publish(ctx, status.ApplyDelay)
	}
}

// refuseDelayed refuses the promotion of a delayed standby. Pacemaker asks for one if the delay is not published yet,
// or if a constraint outweighs the promotion score.
func (a *agent) refuseDelayed(ctx context.Context, status query.Status) error {
	refusal := reason.Delayed.With(status.ApplyDelay)
	if a.Req.Node() == "" {
		return refusal
	}
	a.Delay.Verify(ctx, status.ApplyDelay)
	a.Crashes.CorrectCount(ctx)
	return a.Scores.BanSelf(ctx, a.Req.Node(), refusal)
}
