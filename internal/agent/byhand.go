package agent

import (
	"context"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// monitorNoAnswer is for an instance that could not be asked. found is findProcesses's. One that somebody restarts at this moment is asked once
// more.
func (a *agent) monitorNoAnswer(ctx context.Context, asked error, found pg.Processes) (ocf.ExitCode, error) {
	s := a.Judge.Examine(asked, found)
	if !a.Judge.IsBeingRestarted(s) {
		return a.unanswered(ctx, s)
	}
	a.Judge.AwaitReturn(ctx)
	found, err := a.DB.Processes()
	if err != nil {
		return reason.Refuse(reason.StateUnknown.Because(err, a.Conf.DataDir))
	}
	if found.Postmaster != 0 {
		status, err := a.Server.AwaitStatus(ctx)
		if err == nil {
			return a.monitorUp(ctx, status)
		}
		asked = err
	}
	return a.unanswered(ctx, a.Judge.Examine(asked, found))
}
