// Package trace writes the agent's debug output: what an action was asked, what it has found, and why it returns its
// exit code. It wraps the calls to PostgreSQL, so an action without the debug setting runs none of it.
//
// No line has the value of a setting, a connection string, or a parameter that may hold one.
package trace

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// tracer logs findings. It leaves out one that is the same as the last of its subject, since actions poll.
type tracer struct {
	log  *ocf.Logger
	last sync.Map // the last finding, by subject
}

// note logs what was found of a subject, or err if there is one.
func (t *tracer) note(subject string, err error, format string, args ...any) {
	found := fmt.Sprintf(format, args...)
	if err != nil {
		found = "failed: " + err.Error()
	}
	if before, _ := t.last.Swap(subject, found); before != found {
		t.log.Debugf("%s: %s", subject, found)
	}
}

// System returns a system that logs what is read of the instance, and what is done to it.
func System(sys system.System, log *ocf.Logger) system.System {
	t, open := &tracer{log: log}, sys.Open
	sys.Open = func(c pg.Config) system.Postgres { return postgres{open(c), t} }
	return sys
}

// Request logs what the action is asked to do, and on which instance.
func Request(env action.Env) {
	r, c := env.Req, env.Conf
	env.Log.Debugf("%s of data directory %s, with binaries in %s, as user %s, at %s; timeout %s",
		r.Action, c.DataDir, c.BinDir, c.User.Name, c.Address(), r.Timeout)
	if r.Recurring() {
		env.Log.Debugf("Pacemaker expects the role %q on %s, and asks every %s", r.Role, r.Node(), r.Interval)
	}
	if n := r.Notify; n.Present() {
		env.Log.Debugf("Pacemaker has %q promoted and %q unpromoted; it is to demote %q, stop %q, start %q, promote %q",
			n.Promoted, n.Unpromoted, n.Demote, n.Stop, n.Start, n.Promote)
	}
}

// surveyTimeout limits Survey.
const surveyTimeout = 3 * time.Second

// Survey reads what a person wants to know after an action, and what the action itself may not have needed. env must be
// built on System, which logs the answers. It changes nothing, and cannot fail or use up the action's time.
func Survey(ctx context.Context, env action.Env) {
	ctx, cancel := timing.Part(ctx, 0.5)
	defer cancel()
	ctx, cancelSooner := context.WithTimeout(ctx, surveyTimeout)
	defer cancelSooner()
	_, err := runner.Within(ctx, 100*time.Millisecond, func() (any, error) {
		var both sync.WaitGroup // either may hang
		both.Go(func() { surveyCluster(ctx, env) })
		surveyInstance(ctx, env.DB)
		both.Wait()
		return nil, nil
	})
	if err != nil {
		env.Log.Debugf("the state after the action is not known in full: %v", err)
	}
}

func surveyInstance(ctx context.Context, db system.Postgres) {
	if found, err := db.Processes(); err == nil && found.Postmaster != 0 && !found.Stopped {
		if report, err := db.Report(ctx); err == nil {
			if report.InRecovery {
				_, _ = db.Conninfo(ctx)
			}
			return
		}
	}
	if _, err := db.Control(ctx); err == nil {
		_, _ = db.StandbySignal()
		_, _ = db.Conninfo(ctx)
	}
}

// Result logs why an action returns its exit code.
func Result(log *ocf.Logger, req ocf.Request, code ocf.ExitCode, err error) {
	if !log.Debugging() {
		return
	}
	why := meaning(req, code)
	if refused, ok := errors.AsType[*ocf.Error](err); ok && refused.Name != "" {
		why = fmt.Sprintf("%v (reason %s)", err, refused.Name)
	} else if err != nil {
		why = err.Error()
	}
	log.Result(req, code, why)
}

// meaning returns what an exit code without an error tells Pacemaker.
func meaning(req ocf.Request, code ocf.ExitCode) string {
	switch {
	case code == ocf.NotRunning:
		return "the instance counts as stopped"
	case code == ocf.RunningPromoted, req.Action == metadata.Promote:
		return "the instance counts as the running primary"
	}
	switch req.Action {
	case metadata.Monitor, metadata.Start:
		return "the instance counts as a running standby"
	case metadata.Stop:
		return "no process of the instance runs"
	case metadata.Demote:
		return "the instance accepts no writes"
	case metadata.Reload:
		return "PostgreSQL was told to read its configuration again"
	case metadata.ValidateAll:
		return "the parameters, the binaries, the data directory and its settings have passed the checks"
	case metadata.Notify:
		return fmt.Sprintf("a notification always succeeds, here %q", req.Notify.Phase())
	}
	return "its work is done"
}
