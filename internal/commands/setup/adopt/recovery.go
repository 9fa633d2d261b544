package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"pgsqlms/internal/commands/setup"
	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

const checkRecovery = "recovery"

// endRecovery appends the step that ends a recovery which pauses at its target. It refuses any other unfinished one:
// the agent would start it as a standby, which replays past the target.
func (p *planner) endRecovery(ctx context.Context) error {
	targets, err := p.DB.Settings(ctx, datadir.RecoveryTargets...)
	hasTarget := cmp.Or(slices.Collect(maps.Values(targets))...) != ""
	has := func(name string) bool { return local.Exists(p.Layout.User, p.DB.Path(name)) }
	recovers := has("recovery.signal") || has("backup_label") || p.Data.Control.BackupStart != 0 || p.Data.Standby &&
		hasTarget
	if err != nil || !recovers {
		return err
	}
	var report query.Report
	unanswered := p.WithConn(ctx, func(conn *query.Conn) (err error) { report, err = conn.Report(ctx); return err })
	low, err := settings.TooLowForReplay(ctx, p.DB.Config(), report.Sizes)
	switch {
	case err != nil:
		return err
	case len(low) > 0:
		found, todo := p.describeLimits(low)
		p.Checks.Fail(checkRecovery, "", found, "settings as high as the primary's were", todo)
	case unanswered != nil || !report.ReplayPaused || !hasTarget:
		p.Checks.Fail(checkRecovery, "", "the recovery in "+p.Layout.DataDir+" is not finished",
			"one that has ended, or pauses at its target",
			"start PostgreSQL here if it does not run, and wait; its log says how far it is")
	default:
		p.Steps = append(p.Steps, plan.Step{
			Text: "end the recovery at its target", ByHand: p.SQLByHand(query.ResumeReplaySQL),
			Timeout: plan.ShutdownWait, Until: p.resumeRecovery,
		})
	}
	return nil
}

// describeLimits returns the message for a replay that cannot go on, as when max_connections was raised after the
// backup. A backup brings its own postgresql.auto.conf, which overrides the other files.
func (p *planner) describeLimits(low map[string]int) (found, todo string) {
	var needed []string
	for _, name := range slices.Sorted(maps.Keys(low)) {
		needed = append(needed, fmt.Sprintf("%s=%d", name, low[name]))
	}
	file, restart := p.DB.Path(setup.AutoConfigName),
		[]string{p.Layout.Program("pg_ctl"), "restart", "-D", p.Layout.DataDir}
	restartLine := shell.As(p.Layout.User.Name, restart...)
	if major, name := p.DebianName(p.Layout); major != "" {
		restartLine = shell.Line("pg_ctlcluster", major, name, "restart")
	}
	return "the replay has stopped before its target, where the primary was given " + console.And(needed),
		`printf '%s\n' ` + shell.Line(needed...) + " | " + shell.As(p.Layout.User.Name, "tee", "-a", file) + " && " +
			restartLine +
			"; then check your data, and run pgsqlms adopt again"
}

// resumeRecovery is the condition that the recovery has ended. It resumes the replay whenever that pauses: an
// administrator may have paused it before its target, where it then pauses again.
func (p *planner) resumeRecovery(ctx context.Context) (missing, fatal error) {
	missing = p.WithConn(ctx, func(conn *query.Conn) error {
		report, err := conn.Report(ctx)
		if err != nil || !report.InRecovery {
			return err
		}
		if !report.ReplayPaused {
			return errInRecovery
		}
		low, err := settings.TooLowForReplay(ctx, p.DB.Config(), report.Sizes)
		if len(low) > 0 { // PostgreSQL would exit if it were resumed
			found, todo := p.describeLimits(low)
			fatal = errors.New(found + ocf.HelpMark + todo)
		} else if err == nil {
			_, err = conn.Query(ctx, query.ResumeReplaySQL)
		}
		return cmp.Or(err, errInRecovery)
	})
	if processes, err := p.DB.Processes(); missing != nil && err == nil && !processes.Running() {
		fatal = errors.New("PostgreSQL has exited: " + cmp.Or(p.DB.CrashReason(), "its log says why"))
	}
	return missing, fatal
}

var errInRecovery = errors.New("PostgreSQL is still in recovery")

func isInRecovery(s query.Status) error {
	if s.InRecovery {
		return errInRecovery
	}
	return nil
}
