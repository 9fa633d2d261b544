package agent

import (
	"context"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
)

// reload writes the cluster's settings, and makes PostgreSQL read its configuration files again.
//
// It must not fail because a parameter has a wrong new value: Pacemaker recovers from a failed reload by a restart.
func (a *agent) reload(ctx context.Context) (ocf.ExitCode, error) {
	a.startDemoted(ctx)
	processes, err := a.DB.Processes()
	if err != nil {
		return a.stateUnknown(err)
	}
	if processes.Postmaster == 0 {
		return reason.Refuse(reason.NotRunning.With(a.Conf.DataDir, "reload"))
	}
	a.Templates.Keep(ctx)
	a.Settings.Write(ctx)
	a.TLS.BeforeReload(ctx)
	if err := a.Settings.Reload(ctx); err != nil {
		return reason.Refuse(reason.Reload.Because(err, a.Conf.DataDir))
	}
	return ocf.Success, nil
}
