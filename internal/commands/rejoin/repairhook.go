package rejoin

import (
	"context"
	"fmt"
	"time"

	"pgsqlms/internal/commands/alert"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/runner"
)

// The repair process runs the alert hooks itself, because Pacemaker has no event for a repair.

// The values of PGSQLMS_EVENT other than "promoted".
const (
	eventRepaired    = "repaired"
	eventNotRepaired = "not-repaired"
)

// hookUser is the user as which Pacemaker runs alert agents.
const hookUser = "hacluster"

// repairEvent is the event that a hook receives for a repair.
type repairEvent struct {
	kind  string
	entry journal.Entry
}

// environment returns the hook's environment variables.
func (e repairEvent) environment(cluster, resource string) []string {
	var left, timeline, bytes, way, kept string
	if d := e.entry.Diverged; d != nil {
		left, timeline, bytes = d.Left.LSN.String(), d.Left.Timeline.String(), fmt.Sprint(d.Bytes)
	}
	if r := e.entry.Repair; r != nil {
		way, kept = r.Way, r.Kept
	}
	return []string{
		"PGSQLMS_EVENT=" + e.kind,
		"PGSQLMS_CLUSTER=" + cluster,
		"PGSQLMS_RESOURCE=" + resource,
		"PGSQLMS_NODE=" + e.entry.Node,
		"PGSQLMS_WAY=" + way,
		"PGSQLMS_REASON=" + e.entry.Text,
		"PGSQLMS_TIMELINE=" + timeline,
		"PGSQLMS_LSN=" + left,
		"PGSQLMS_LOST_BYTES=" + bytes,
		"PGSQLMS_OLD_DATA=" + kept,
		"PGSQLMS_TIME=" + e.entry.Time.UTC().Format(time.RFC3339),
	}
}

// runHooks runs the hooks of all alerts, as for a promotion. Errors are only logged.
func (r *repairer) runHooks(ctx context.Context, found repairSurvey, e repairEvent) {
	cib, err := survey.Bounded(ctx, survey.ToolWait, r.s.Cluster.CIB)
	if err != nil {
		r.log.Infof("repair: the hooks of the alerts are not known: %v", err)
		return
	}
	for _, one := range cib.Alerts() {
		if isAgentsAlert(one) {
			r.runHook(ctx, one.Recipient, one.Options[alert.HookTimeoutOption],
				e.environment(cib.Properties["cluster-name"], found.Resource.Name))
		}
	}
}

func (r *repairer) runHook(ctx context.Context, recipient, timeout string, environment []string) {
	hook, err := alert.CheckedHook(recipient, "/")
	if err != nil {
		r.log.Infof("repair: the hook is not run: %v", err)
		return
	}
	user, err := runner.LookupUser(ctx, hookUser)
	if err != nil {
		r.log.Infof("repair: the hook %s is not run: %v", hook, err)
		return
	}
	wait, _ := alert.HookTimeout(timeout) // returns the default for an invalid value
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	result, err := runner.Run(ctx, runner.Cmd{Path: hook, User: &user, Env: environment})
	if err != nil {
		r.log.Infof("repair: the hook %s: %v", hook, err)
		return
	}
	r.log.Infof("repair: the hook %s exited with %d: %s", hook, result.Code,
		runner.FirstLine(result.Stdout+result.Stderr))
}
