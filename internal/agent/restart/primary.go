package restart

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/text/shell"
)

var errNotIdlePrimary = errors.New(
	"the primary is not restarted: Pacemaker does not hold it for a primary in a quorate cluster with nothing under " +
		"way")

// RestartPrimary is the body of the background process that restarts the primary in place. It takes the watcher's
// place, so that every action waits until the server is back. An action that stops the server ends this process first,
// see claim.Claim.TakeOver.
func (p *Planner) RestartPrimary(ctx context.Context) (ocf.ExitCode, error) {
	// Earlier claims are removed before Pacemaker is asked: an action that begins later makes its own, which stays.
	lock, err := p.Claim.ReplaceWatcher(ctx)
	if err != nil {
		return reason.Refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	defer lock.Close()
	state, err := p.CRM.State(ctx)
	i, found := state.On(p.Req.Instance, p.Req.Node())
	if err != nil || !found || !state.Quorum || !i.Managed || i.UnderWay() || i.Role != crm.RolePromoted {
		return reason.Refuse(errors.Join(errNotIdlePrimary, err))
	}
	if err := p.Server.CheckpointBeforeRestart(ctx); err != nil {
		return reason.Refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	if err := errors.Join(p.Server.CheckInPlace(ctx), p.List.PrepareRestart(ctx)); err != nil {
		return reason.Refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	advice := p.fallbackAdvice(ctx)
	if err := p.Claim.ClaimRestart(); err != nil {
		return reason.Refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	defer func() { _ = p.Claim.Release() }()
	p.Status.ShowAtOnce(ctx, advice)
	if err := p.Server.ShutDownForRestart(ctx); err != nil {
		return reason.Refuse(err)
	}
	if err := p.Server.RestartInPlace(ctx); err != nil {
		return reason.Refuse(err)
	}
	p.Status.ShowText(ctx, "")
	p.Log.Infof("the primary was restarted in place")
	return ocf.Success, nil
}

// fallbackAdvice returns how to start the instance as a standby if it does not come back as the primary. Pacemaker will
// try that, and PostgreSQL refuses it with lower settings than the primary had. The result is empty if no setting is
// lowered.
func (p *Planner) fallbackAdvice(ctx context.Context) string {
	next, err := p.DB.NextSizes(ctx)
	if err != nil {
		p.Log.Infof("it is not known which settings get smaller: %v", err)
		return ""
	}
	report, err := p.DB.Report(ctx)
	if err != nil {
		p.Log.Infof("it is not known which settings get smaller: %v", err)
		return ""
	}
	var earlier []string
	for _, name := range query.SmallerSettings(next, report.Sizes) {
		earlier = append(earlier, fmt.Sprintf("%s=%d", name, report.Sizes[name]))
	}
	if len(earlier) == 0 {
		return ""
	}
	return "is restarted as the primary; as a standby it needs the earlier settings" + ocf.HelpMark +
		"if it stays down, set " + strings.Join(earlier, ", ") + " there, then crm_resource --cleanup -r " +
		shell.Word(p.Req.Instance)
}
