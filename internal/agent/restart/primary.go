package restart

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/shell"
)

// A setting such as max_connections can get smaller only by a start of the primary as a primary: a standby does not start with
// less than its primary had. Pacemaker starts standbys alone. So `pgsqlms restart` asks the agent by a private attribute, and a
// process that a monitor leaves shuts the primary down and starts it again where it is.

// RestartPrimary is that process. It takes the watcher's place, so that every action waits until the server is back. An action
// that ends the server ends this process before, see takeOver.
func (rs *Planner) RestartPrimary(ctx context.Context) (ocf.ExitCode, error) {
	// Earlier claims are removed before Pacemaker is asked: an action that begins later makes its own, which stays.
	lock, err := rs.claim.ReplaceWatcher(ctx)
	if err != nil {
		return reason.Refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	defer lock.Close()
	state, err := rs.crm.State(ctx)
	i, found := state.On(rs.req.Instance, rs.req.Node())
	if err != nil || !found || !state.Quorum || !i.Managed || i.UnderWay() || i.Role != crm.RolePromoted {
		return reason.Refuse(errors.Join(errors.New("the primary is not restarted: Pacemaker does not hold it for a primary in a quorate cluster with nothing under way"), err))
	}
	if err := rs.server.CheckpointBeforeRestart(ctx); err != nil {
		return reason.Refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	wayOut := rs.wayOutOfRestart(ctx)
	if err := rs.claim.ClaimRestart(); err != nil {
		return reason.Refuse(fmt.Errorf("the primary is not restarted: %w", err))
	}
	defer func() { _ = rs.claim.Release() }()
	rs.status.ShowAtOnce(ctx, wayOut)
	if err := rs.server.ShutDownForRestart(ctx); err != nil {
		return reason.Refuse(err)
	}
	if err := rs.server.RestartInPlace(ctx); err != nil {
		return reason.Refuse(err)
	}
	rs.status.ShowText(ctx, "")
	rs.log.Infof("the primary was restarted in place")
	return ocf.Success, nil
}

// wayOutOfRestart says how the instance starts as a standby, should it not come back as the primary: Pacemaker tries that, and
// PostgreSQL refuses it with less than the primary had. It is empty where nothing gets smaller.
func (rs *Planner) wayOutOfRestart(ctx context.Context) string {
	next, err := rs.db.NextSizes(ctx)
	if err != nil {
		rs.log.Infof("it is not known which settings get smaller: %v", err)
		return ""
	}
	report, err := rs.db.Report(ctx)
	if err != nil {
		rs.log.Infof("it is not known which settings get smaller: %v", err)
		return ""
	}
	var earlier []string
	for _, name := range pg.SmallerSettings(next, report.Sizes) {
		earlier = append(earlier, fmt.Sprintf("%s=%d", name, report.Sizes[name]))
	}
	if len(earlier) == 0 {
		return ""
	}
	return "is restarted as the primary; as a standby it needs the earlier settings" + ocf.HelpMark +
		"if it stays down, set " + strings.Join(earlier, ", ") + " there, then crm_resource --cleanup -r " + shell.Word(rs.req.Instance)
}
