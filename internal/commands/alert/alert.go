package alert

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/rolechanges"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/sys/runner"
)

func Command() cli.Command {
	return cli.Command{
		Name:    "alert",
		Purpose: "called by Pacemaker: when the primary's role has changed, run the administrator's hook",
		Example: "pgsqlms alert --help               # Pacemaker runs this command; to set it up:\n" +
			"pcs alert create path=/usr/sbin/pgsqlms id=pgsqlms\n" +
			"pcs alert recipient add pgsqlms value=/usr/local/sbin/on-promotion   # docs/hooks.md\n",
		Setup: func(*pflag.FlagSet) cli.Action { return runAlert },
	}
}

// The variables with which Pacemaker runs an alert agent (Pacemaker Explained, "Alerts").
const (
	alertPrefix  = "CRM_alert_"
	alertVersion = alertPrefix + "version"
)

// IsAlert reports whether Pacemaker runs the program as an alert agent. An alert agent gets no arguments, and a
// resource agent always one.
//
// The agent's own file is the alert agent. No action of a resource agent has the variable CRM_alert_version.
func IsAlert(args, env []string) bool {
	return len(args) == 0 && runner.Variable(env, alertVersion) != ""
}

// Arguments returns the arguments with which Run handles an alert.
func Arguments() []string { return []string{"alert"} }

const (
	// recordWait bounds the wait for a promotion to appear in the cluster's record. The new primary writes
	// it, about a second after the promotion.
	recordWait  = 8 * time.Second
	recordEvery = 200 * time.Millisecond

	// lastRecordWait bounds the last read of the record, just before the hook is run.
	lastRecordWait = 2 * time.Second

	// defaultHookTimeout is short enough to stay, with all earlier waits, below the 30 s after which Pacemaker kills an
	// alert agent that has no timeout of its own.
	defaultHookTimeout = 10 * time.Second
	maxHookTimeout     = time.Hour

	// HookTimeoutOption is the alert's instance attribute, which Pacemaker passes as an environment variable of the
	// same name.
	HookTimeoutOption = "hook_timeout"
)

// marksDir holds the files that record which promotions a hook was run for. Pacemaker's directory belongs to hacluster,
// and no other user writes to it.
const marksDir = "/var/lib/pacemaker/pgsqlms"

// event is the event that Pacemaker passes to an alert agent.
type event struct {
	kind, task, resource, node string
	failed                     bool // the action did not return the expected code
	hook                       string
	at                         time.Time
}

func eventOf(env []string, now time.Time) event {
	get := func(name string) string { return runner.Variable(env, alertPrefix+name) }
	e := event{
		kind: get("kind"), task: get("task"), resource: get("rsc"), node: get("node"), hook: get("recipient"), at: now,
	}
	e.failed = get("status") != "0" || get("rc") != get("target_rc")
	seconds, err := strconv.ParseInt(get("timestamp_epoch"), 10, 64)
	if err == nil {
		micros, _ := strconv.ParseInt(get("timestamp_usec"), 10, 64)
		e.at = time.UnixMicro(seconds*1e6 + micros)
	}
	return e
}

// alerter handles one alert.
type alerter struct {
	survey.Surveyor
	marks string
	log   *ocf.Logger
	wait  time.Duration // for the record
	top   string        // the root of the file system
	event
}

func runAlert(ctx context.Context, c *cli.Call) (cli.ExitCode, error) {
	e := eventOf(c.Environ, c.Now())
	switch {
	case e.kind == "":
		return cli.ExitUsage, cli.Usagef("is called by Pacemaker, which tells it what has happened: docs/hooks.md")
	case e.kind != "resource" || e.task != "promote" || e.failed:
		return cli.ExitWell, nil
	case c.UID() == 0:
		return cli.ExitUsage,
			cli.Usagef("found root, expected hacluster, as which Pacemaker runs alert agents and their hooks")
	}
	s := survey.NewSurveyor(c.Environ, c.Resource)
	a := alerter{Surveyor: s, marks: marksDir, wait: recordWait, top: "/", event: e}
	a.log = ocf.NewLogger(crm.AgentType, e.resource, c.Environ, c.Stderr, c.Terminal)
	defer a.log.Close()
	timeout, err := HookTimeout(runner.Variable(c.Environ, HookTimeoutOption))
	if err != nil {
		a.log.Warnf("alert: %v; using %s", err, defaultHookTimeout)
	}
	return a.handle(ctx, timeout), nil
}

func HookTimeout(text string) (time.Duration, error) {
	if text == "" {
		return defaultHookTimeout, nil
	}
	seconds, err := strconv.ParseUint(strings.TrimSuffix(text, "s"), 10, 32)
	timeout := time.Duration(seconds) * time.Second
	if err != nil || timeout == 0 || timeout > maxHookTimeout {
		return defaultHookTimeout, fmt.Errorf("option %s: found %q, expected a number of seconds from 1 to %d",
			HookTimeoutOption, text, int(maxHookTimeout.Seconds()))
	}
	return timeout, nil
}

// handle runs the hook for a successful promotion on this node, if the resource is one of this agent's and the hook has
// not run for that promotion. It logs all errors, because an alert agent's exit code is ignored.
func (a *alerter) handle(ctx context.Context, timeout time.Duration) cli.ExitCode {
	cib, err := a.readCIB(ctx)
	if err != nil {
		a.log.Errorf("alert: whether the role of %s has changed is not known: %v; the hook %q is not run", a.resource,
			err, a.hook)
		return cli.ExitUnknown
	}
	r, found := cib.Resource(a.resource)
	if !found {
		return cli.ExitWell // a resource of another agent
	}
	hook, err := CheckedHook(a.hook, a.top)
	if err != nil {
		a.log.Errorf("alert: the hook is not run: %v", err)
		return cli.ExitWrong
	}
	change, by := a.awaitRecord(ctx, cib, r)
	if by != "" {
		return a.skipSuperseded(hook, change, by)
	}
	if first, err := a.markOnce(ctx, hook, change); err != nil {
		a.log.Errorf("alert: the hook %s is not run: the file that keeps it from running twice cannot be written: %v",
			hook, err)
		return cli.ExitUnknown
	} else if !first {
		a.log.Infof("alert: %s has been told of the %s already", hook, change)
		return cli.ExitWell
	}
	if by := a.recheckRecord(ctx, change); by != "" {
		return a.skipSuperseded(hook, change, by)
	}
	return a.run(ctx, hook, change, timeout)
}

// skipSuperseded logs that the hook is not run for a superseded promotion. The alert on the newer primary runs it, or
// has already, and the older promotion must not be reported after that.
func (a *alerter) skipSuperseded(hook string, c roleChange, by string) cli.ExitCode {
	a.log.Infof("alert: the %s is superseded: %s has become the primary; %s is not run", c, by, hook)
	return cli.ExitWell
}

func (a *alerter) readCIB(ctx context.Context) (crm.CIB, error) {
	return survey.Bounded(ctx, survey.ToolWait, a.Cluster.CIB)
}

// roleChange is the promotion that is reported to the hook.
type roleChange struct {
	cluster, resource string
	from, to          string // from is empty where there was no primary, or none is known
	timeline, lsn     string // empty where they are not known
	at                time.Time
	why               rolechanges.Promotion // zero if the record does not tell
	serial            uint64                // of the record when it last showed this promotion; 0 if it never has
	ended             bool                  // the record shows the promotion as complete
	ids               []string              // its eventID, and its changeID if the record has shown it
}

// String describes the promotion for the log.
func (c roleChange) String() string {
	text := "promotion of " + c.to
	if c.from != "" {
		text += " after " + c.from
	}
	if c.timeline != "" {
		text += ", timeline " + c.timeline + " from " + c.lsn
	}
	return text
}
