package operator

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/survey"
)

func alertCommand() subcommand {
	return subcommand{
		name:    "alert",
		purpose: "called by Pacemaker: when the primary's role has changed, run the administrator's hook",
		example: "pgsqlms alert --help               # Pacemaker runs this command; to set it up:\n" +
			"pcs alert create path=/usr/sbin/pgsqlms id=pgsqlms\n" +
			"pcs alert recipient add pgsqlms value=/usr/local/sbin/on-promotion   # docs/alerts.md\n",
		setup: func(*flag.FlagSet) action { return runAlert },
	}
}

// The variables with which Pacemaker runs an alert agent (Pacemaker Explained, "Alerts").
const (
	alertPrefix  = "CRM_alert_"
	alertVersion = alertPrefix + "version"
)

// IsAlert reports whether Pacemaker runs the program as an alert agent. An alert agent gets no arguments, and a resource
// agent always one.
func IsAlert(args, env []string) bool {
	return len(args) == 0 && command.Variable(env, alertVersion) != ""
}

// AlertArguments returns the arguments with which Run handles an alert.
func AlertArguments() []string { return []string{"alert"} }

const (
	// recordWait bounds the wait for a promotion to appear in the cluster's record. The new primary's first monitor writes
	// it, about a second after the promotion.
	recordWait  = 8 * time.Second
	recordEvery = 200 * time.Millisecond

	// lastRecordWait bounds the last read of the record, just before the hook is run.
	lastRecordWait = 2 * time.Second

	// defaultHookTimeout is short enough to stay, with all earlier waits, below the 30 s after which Pacemaker kills an
	// alert agent that has no timeout of its own.
	defaultHookTimeout = 10 * time.Second
	maxHookTimeout     = time.Hour

	// hookTimeoutOption is the alert's instance attribute, which Pacemaker passes as an environment variable of the same
	// name.
	hookTimeoutOption = "hook_timeout"
)

// marksDir holds the files that record which promotions a hook was run for. Pacemaker's directory belongs to hacluster, and
// no other user writes to it.
const marksDir = "/var/lib/pacemaker/pgsqlms"

// event is the event that Pacemaker passes to an alert agent.
type event struct {
	kind, task, resource, node string
	failed                     bool // the action did not return the expected code
	hook                       string
	at                         time.Time
}

func eventOf(env []string, now time.Time) event {
	get := func(name string) string { return command.Variable(env, alertPrefix+name) }
	e := event{kind: get("kind"), task: get("task"), resource: get("rsc"), node: get("node"), hook: get("recipient"), at: now}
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

func runAlert(ctx context.Context, c *call) (ExitCode, error) {
	e := eventOf(c.Environ, c.now())
	switch {
	case e.kind == "":
		return ExitUsage, usagef("is called by Pacemaker, which tells it what has happened: docs/alerts.md")
	case e.kind != "resource" || e.task != "promote" || e.failed:
		return ExitWell, nil
	case c.uid() == 0:
		return ExitUsage, usagef("found root, expected hacluster, as which Pacemaker runs alert agents and their hooks")
	}
	s := survey.NewSurveyor(c.Environ, c.resource)
	s.Patient = true
	a := alerter{Surveyor: s, marks: marksDir, wait: recordWait, top: "/", event: e}
	a.log = ocf.NewLogger(crm.AgentType, e.resource, c.Environ, c.Stderr, c.Terminal)
	defer a.log.Close()
	timeout, err := hookTimeout(command.Variable(c.Environ, hookTimeoutOption))
	if err != nil {
		a.log.Warnf("alert: %v; using %s", err, defaultHookTimeout)
	}
	return a.handle(ctx, timeout), nil
}

func hookTimeout(text string) (time.Duration, error) {
	if text == "" {
		return defaultHookTimeout, nil
	}
	seconds, err := strconv.ParseUint(strings.TrimSuffix(text, "s"), 10, 32)
	timeout := time.Duration(seconds) * time.Second
	if err != nil || timeout == 0 || timeout > maxHookTimeout {
		return defaultHookTimeout, fmt.Errorf("option %s: found %q, expected a number of seconds from 1 to %d", hookTimeoutOption, text, int(maxHookTimeout.Seconds()))
	}
	return timeout, nil
}

// handle runs the hook for a successful promotion on this node, if the resource is one of this agent's and the hook has not
// run for that promotion. It logs all errors, because an alert agent's exit code is ignored.
func (a *alerter) handle(ctx context.Context, timeout time.Duration) ExitCode {
	cib, err := a.readCIB(ctx)
	if err != nil {
		a.log.Errorf("alert: whether the role of %s has changed cannot be told: %v; the hook %q is not run", a.resource, err, a.hook)
		return ExitUnknown
	}
	r, found := cib.Resource(a.resource)
	if !found {
		return ExitWell // of another agent
	}
	hook, err := checkedHook(a.hook, a.top)
	if err != nil {
		a.log.Errorf("alert: the hook is not run: %v", err)
		return ExitWrong
	}
	change, by := a.awaitRecord(ctx, cib, r)
	if by != "" {
		return a.skipSuperseded(hook, change, by)
	}
	if first, err := a.markOnce(ctx, hook, change); err != nil {
		a.log.Errorf("alert: the hook %s is not run: the file that keeps it from running twice cannot be written: %v", hook, err)
		return ExitUnknown
	} else if !first {
		a.log.Infof("alert: %s has been told of the %s already", hook, change)
		return ExitWell
	}
	if by := a.recheckRecord(ctx, change); by != "" {
		return a.skipSuperseded(hook, change, by)
	}
	return a.run(ctx, hook, change, timeout)
}

// skipSuperseded logs that the hook is not run for a superseded promotion. The alert on the newer primary runs it, or has
// already, and the older promotion must not be reported after that.
func (a *alerter) skipSuperseded(hook string, c roleChange, by string) ExitCode {
	a.log.Infof("alert: the %s is superseded: %s has become the primary; %s is not run", c, by, hook)
	return ExitWell
}

func (a *alerter) readCIB(ctx context.Context) (crm.CIB, error) {
	return survey.Bounded(ctx, a.ToolWait(), a.Cluster.CIB)
}

// roleChange is the promotion that is reported to the hook.
type roleChange struct {
	cluster, resource string
	from, to          string // from is empty where there was no primary, or none is known
	timeline, lsn     string // empty where they are not known
	at                time.Time
	serial            uint64   // of the record when it last showed this promotion; 0 if it never has
	ended             bool     // the record shows the promotion as complete
	ids               []string // its eventID, and its changeID if the record has shown it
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

// awaitRecord waits until the record shows the promotion as complete. Until then the record's node is the previous primary;
// afterwards that is found among the past promotions. by is another node that was promoted since, and usually empty.
func (a *alerter) awaitRecord(ctx context.Context, cib crm.CIB, r crm.Resource) (c roleChange, by string) {
	c = roleChange{cluster: cib.Properties["cluster-name"], resource: r.Name, to: a.node, at: a.at,
		ids: []string{eventID(a.node, a.at)}}
	event := c.ids
	ctx, cancel := context.WithTimeout(ctx, a.wait)
	defer cancel()
	text := cib.Record(r.Name)
	begun := false
	for {
		switch p := progressOf(text, a.node); {
		case p.ended:
			c.serial, c.ended = p.record.Serial, true
			c.timeline, c.lsn = p.record.History.Timeline.String(), p.record.History.Parent().End.String()
			c.ids = append(event, changeID(p.record.Serial, a.node))
			if !begun {
				c.from = primaryBefore(p.record)
			}
			return c, ""
		case p.begun:
			begun = true
			c.serial = p.record.Serial
			c.from, c.ids = p.record.Node, append(event, changeID(p.record.Serial+1, a.node))
		case text == "":
			begun = true // the first promotion: there was no primary
		default:
			if by = a.supersededBy(ctx, c, p.record); by != "" {
				return c, by
			}
		}
		select {
		case <-ctx.Done():
			a.log.Warnf("alert: the cluster's record does not tell of the %s within %s: the hook is not told the timeline", c, a.wait)
			return c, ""
		case <-time.After(recordEvery):
		}
		if now, _, err := a.Cluster.Property(ctx, r.Name); err == nil {
			text = now
		}
	}
}

// supersededBy returns the node that was promoted after c, given a record that does not name c's node; empty for none. If
// the record has shown c, a higher serial proves it. Otherwise the record may be older than c, as in a rebuilt cluster, and
// Pacemaker's state decides.
func (a *alerter) supersededBy(ctx context.Context, c roleChange, r election.Record) string {
	if r.Node == "" || r.Node == c.to {
		return ""
	}
	if c.serial != 0 {
		if r.Serial > c.serial {
			return r.Node
		}
		return ""
	}
	state, err := a.Cluster.State(ctx)
	primaries := state.Primaries(c.resource)
	if err != nil || len(primaries) == 0 || slices.Contains(primaries, c.to) {
		return ""
	}
	return strings.Join(primaries, ", ")
}

// recheckRecord reads the record once more, and returns a node that has superseded c. The wait for the record, or for
// another alert, may have taken seconds.
func (a *alerter) recheckRecord(ctx context.Context, c roleChange) (by string) {
	ctx, cancel := context.WithTimeout(ctx, lastRecordWait)
	defer cancel()
	text, _, err := a.Cluster.Property(ctx, c.resource)
	if p := progressOf(text, c.to); err == nil && !p.begun && !p.ended {
		return a.supersededBy(ctx, c, p.record)
	}
	return ""
}

// eventID identifies a promotion by Pacemaker's event.
func eventID(node string, at time.Time) string {
	return fmt.Sprintf("node=%s at=%d", node, at.UnixMicro())
}

// isEventID reports whether an ID is an eventID rather than a changeID. No node name contains a space.
func isEventID(id string) bool { return strings.Contains(id, " at=") }

// changeID identifies a promotion by the record's serial, which every completed promotion increments.
func changeID(serial uint64, node string) string {
	return fmt.Sprintf("node=%s serial=%d", node, serial)
}

// promotionProgress is the state of a node's promotion in the record.
type promotionProgress struct {
	record       election.Record
	begun, ended bool
}

func progressOf(text, node string) (p promotionProgress) {
	r, err := election.ParseRecord(text)
	if err != nil {
		return p
	}
	p.record = r
	for _, next := range r.Next {
		p.begun = p.begun || next.Rule.Primary == node
	}
	p.ended = !p.begun && r.Node == node
	return p
}

// primaryBefore returns the primary before the record's last promotion; empty if it is unknown.
func primaryBefore(r election.Record) string {
	if len(r.Past) > 0 && r.Past[0].Timeline == r.History.Timeline {
		return r.Past[0].From
	}
	return ""
}

// environment returns the hook's environment variables.
func (c roleChange) environment() []string {
	serial := ""
	if c.ended {
		serial = strconv.FormatUint(c.serial, 10)
	}
	return []string{
		"PGSQLMS_EVENT=promoted",
		"PGSQLMS_CLUSTER=" + c.cluster,
		"PGSQLMS_RESOURCE=" + c.resource,
		"PGSQLMS_OLD_PRIMARY=" + c.from,
		"PGSQLMS_NEW_PRIMARY=" + c.to,
		"PGSQLMS_TIMELINE=" + c.timeline,
		"PGSQLMS_LSN=" + c.lsn,
		"PGSQLMS_SERIAL=" + serial,
		"PGSQLMS_TIME=" + c.at.UTC().Format(time.RFC3339),
	}
}

// run runs the hook and logs how it ended.
func (a *alerter) run(ctx context.Context, hook string, c roleChange, timeout time.Duration) ExitCode {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	began := time.Now()
	result, err := command.Run(ctx, command.Cmd{Path: hook, Env: c.environment()})
	said := command.FirstLine(result.Stdout)
	if said == "" {
		said = command.FirstLine(result.Stderr)
	}
	text := fmt.Sprintf("alert: %s, of which %s was told", c, hook)
	switch took := console.Duration(time.Since(began)); {
	case errors.Is(err, context.DeadlineExceeded):
		a.log.Errorf("%s: it did not end within %s (%s) and was killed, with its process group", text, timeout, hookTimeoutOption)
		return ExitWrong
	case err != nil:
		a.log.Errorf("%s: %v", text, err)
		return ExitWrong
	case result.Code != 0:
		a.log.Errorf("%s: it ended with %d after %s: %s", text, result.Code, took, said)
		return ExitWrong
	default:
		a.log.Infof("%s: it ended with 0 after %s: %s", text, took, said)
	}
	return ExitWell
}
