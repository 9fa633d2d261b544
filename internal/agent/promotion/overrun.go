package promotion

import (
	"context"
	"errors"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// A promotion may have more to replay than its action has time. It is never begun anew: to fail
// it would have Pacemaker end the instance, and begin the same replay again, here or on the next
// node, until every node has its failure. So the action succeeds, PostgreSQL goes on, and the
// monitors look after it.

// stuckPromotion is how long it may then do nothing more. After that another node is tried.
const stuckPromotion = 2 * time.Minute

// GoesOn reports whether a promotion that has not ended in time goes on by itself, and returns the startup process.
func (pr *Promoter) GoesOn(p *Attempt, err error) (pg.Worker, bool) {
	if !p.ordered || !errors.Is(err, context.DeadlineExceeded) || !pr.req.Notify.Present() {
		return pg.Worker{}, false
	}
	return pr.server.StartupProcess()
}

// LeaveToMonitors records such a promotion, so that the monitors look after it.
func (pr *Promoter) LeaveToMonitors(p *Attempt, startup pg.Worker) {
	pr.state.Update(func(m *State) {
		m.Promoting, m.PromotingSince, m.PromotingFrom = startup.Doing, pr.host.Now(), p.Before
	})
	pr.log.Warnf("the promotion of %s goes on: PostgreSQL (startup %s) does not accept writes yet", pr.conf.DataDir, startup.Doing)
}

// StillPromoting is a monitor's look at a standby that Pacemaker has promoted. While its promotion goes
// on, it is what it should be.
func (pr *Promoter) StillPromoting(ctx context.Context) (bool, error) {
	m := pr.state.Get()
	if !pr.req.RolePromoted() || m.PromotingSince.IsZero() {
		return false, nil
	}
	wait, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	p := &Attempt{Before: m.PromotingFrom}
	p.Conn, _ = pr.db.Connect(wait) // else the files tell
	defer p.Close()
	if err := pr.AwaitWrites(wait, p); err == nil || !pg.IsTimeout(err) {
		return err == nil, nil
	}
	if p.doing.title != m.Promoting {
		pr.state.Update(func(m *State) { m.Promoting, m.PromotingSince = p.doing.title, pr.host.Now() })
		return true, nil
	}
	if !system.Within(pr.host, m.PromotingSince, stuckPromotion) {
		return false, reason.Promote.Because(errors.New("startup "+p.doing.title), pr.conf.DataDir)
	}
	return true, nil
}

// MonitorResult is a monitor's result while a promotion goes on.
func (pr *Promoter) MonitorResult(err error) (ocf.ExitCode, error) {
	if err != nil {
		return reason.Refuse(err)
	}
	return ocf.RunningPromoted, nil
}
