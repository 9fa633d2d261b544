package agent

import (
	"context"

	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// monitorAtActualAddress is a monitor's result for an instance that does not listen where pghost and pgport say,
// and was asked where it does.
func (a *agent) monitorAtActualAddress(ctx context.Context, status pg.Status) (ocf.ExitCode, error) {
	why := reason.WrongAddress.With(config.FormatAddress(status.ActualAddress.Host, status.ActualAddress.Port), a.Conf.Address())
	why.Help = a.Judge.AddressAdvice(*status.ActualAddress)
	a.Status.SetWarning(ocf.Explain(why))
	code, err := a.report(ctx, status)
	if err != nil {
		return code, err
	}
	a.Status.ShowText(ctx, "")
	return a.Status.Degrade(code, why)
}

// monitorRefused is a recurring monitor's result for an instance that keeps the agent out, and whose role is known
// from elsewhere. It goes on to be one that others can succeed, and that can succeed others.
func (a *agent) monitorRefused(ctx context.Context, s judge.Observation, code ocf.ExitCode) (ocf.ExitCode, error) {
	if code == ocf.Success {
		if err := a.Receiver.RefuseDiverged(ctx); err != nil {
			return reason.Refuse(err)
		}
	}
	why := a.Judge.RefusalReason(s)
	a.Status.SetWarning(ocf.Explain(why))
	wait, cancel := context.WithTimeout(ctx, timing.StandbyQueryTimeout)
	defer cancel()
	if code == ocf.RunningPromoted {
		a.Scores.KeepOwn(wait)
	} else {
		a.Standby.MonitorRefused(wait)
	}
	a.Status.ShowText(ctx, "")
	return a.Status.Degrade(code, why)
}
