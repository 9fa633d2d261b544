package agent

import (
	"context"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
)

// monitorAtActualAddress monitors an instance that does not listen at pghost and pgport, and has answered at its actual
// address. The result is degraded.
func (a *agent) monitorAtActualAddress(ctx context.Context, status query.Status) (ocf.ExitCode, error) {
	why := reason.WrongAddress.With(action.FormatAddress(status.ActualAddress.Host, status.ActualAddress.Port),
		a.Conf.Address())
	why.Help = a.Decider.AddressAdvice(*status.ActualAddress)
	a.Status.SetWarning(ocf.Explain(why))
	code, err := a.monitorRole(ctx, status)
	if err != nil {
		return code, err
	}
	a.Status.ShowText(ctx, "")
	return a.Status.Degrade(code, why)
}

// monitorRefused is the recurring monitor of an instance that refuses the agent's connections, and whose role (code) is
// known from its files. The result is degraded. The scores are kept up, so that a failover from or to this node remains
// possible.
func (a *agent) monitorRefused(ctx context.Context, o judge.Observation, code ocf.ExitCode) (ocf.ExitCode, error) {
	if code == ocf.Success {
		if _, err := a.Standby.ReviewHold(ctx); err != nil {
			return reason.Refuse(err)
		}
	}
	a.Templates.Monitor(ctx, a.Settings)
	why := a.Decider.RefusalReason(o)
	a.Status.SetWarning(ocf.Explain(why))
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	if code == ocf.RunningPromoted {
		a.Scores.KeepOwn(wait)
	} else {
		a.Standby.MonitorRefused(wait)
		a.followRecordWithoutAnswer(ctx)
	}
	a.Status.ShowText(ctx, "")
	return a.Status.Degrade(code, why)
}
