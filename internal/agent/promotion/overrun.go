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
	"pgsqlms/internal/pg/query"
)

// A promotion may have more WAL to replay than its action has time for. If the action failed, Pacemaker would stop the
// instance and begin the same replay again, here or on the next node, until every node had failed. So the action
// succeeds, PostgreSQL continues, and the monitors check its progress.

// stallTimeout is how long such a promotion may make no progress. After that another node is tried.
const stallTimeout = 2 * time.Minute

// GoesOn reports whether a promotion that has timed out continues by itself, and returns the startup process.
func (p *Promoter) GoesOn(a *Attempt, err error) (pg.Worker, bool) {
	if !a.ordered || !errors.Is(err, context.DeadlineExceeded) || !p.Req.Notify.Present() {
		return pg.Worker{}, false
	}
	return p.Server.StartupProcess()
}

// LeaveToMonitors records such a promotion for StillPromoting.
func (p *Promoter) LeaveToMonitors(a *Attempt, startup pg.Worker) {
	p.State.Update(func(m *State) {
		m.Promoting, m.PromotingSince, m.PromotingFrom = startup.Doing, p.Host.Now(), a.Before
	})
	p.Log.Warnf("the promotion of %s goes on: PostgreSQL (startup %s) does not accept writes yet", p.Conf.DataDir,
		startup.Doing)
}

// IsLeftToMonitors reports whether this is the monitor of an instance whose promotion has outlasted its action.
func (p *Promoter) IsLeftToMonitors() bool {
	return p.Req.RolePromoted() && !p.State.Get().PromotingSince.IsZero()
}

// StillPromoting is called by the monitor of a standby that Pacemaker has promoted. It reports whether the promotion
// makes progress or has just completed; the instance then counts as a healthy primary.
func (p *Promoter) StillPromoting(ctx context.Context) (bool, error) {
	if !p.IsLeftToMonitors() {
		return false, nil
	}
	m := p.State.Get()
	wait, cancel := timing.Part(ctx, timing.AnswerShare)
	defer cancel()
	a := &Attempt{Before: m.PromotingFrom}
	a.Conn, _ = p.DB.Connect(wait) // without a connection its files are read
	defer a.Close()
	if err := p.AwaitWrites(wait, a); err == nil || !query.IsTimeout(err) {
		return err == nil, nil
	}
	if a.startupActivity.title != m.Promoting {
		p.State.Update(func(m *State) { m.Promoting, m.PromotingSince = a.startupActivity.title, p.Host.Now() })
		return true, nil
	}
	if !system.Within(p.Host, m.PromotingSince, stallTimeout) {
		return false, reason.Promote.Because(errors.New("startup "+a.startupActivity.title), p.Conf.DataDir)
	}
	return true, nil
}

// MonitorResult returns the monitor's result for the error of StillPromoting.
func (p *Promoter) MonitorResult(err error) (ocf.ExitCode, error) {
	if err != nil {
		return reason.Refuse(err)
	}
	return ocf.RunningPromoted, nil
}
