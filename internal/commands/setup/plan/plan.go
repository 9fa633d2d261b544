package plan

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/newdata"
	"pgsqlms/internal/sys/names"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// Plan is what init or join has found, and what is left to do.
type Plan struct {
	Resource string // the primitive's name
	Node     string
	Checks   diagnosis.Findings
	Steps    []Step   // none if there is nothing to do, or a check has failed
	Choices  string   // the timeouts of a new cluster, in words
	Downtime string   // for how long a running PostgreSQL will be down, in words
	Next     []string // what to do after the steps
	Loss     string   // the data that the steps lose; empty for none

	// Preparing counts the first steps, such as those that create the cluster. The others are then only a forecast:
	// the command plans again when it gets to them.
	Preparing int
	OpenEnded bool // the forecast only describes the other steps, so they need not be the same

	Passing string             // the refusal that probably ends within seconds, if there is one
	Ignored diagnosis.Findings // those of Checks that say why a flag has no effect

	// Remember stores what a later run needs to know of this one. It is called after the last step, or if there is
	// none, but not in a dry run. It is no step, since it changes nothing that PostgreSQL or Pacemaker reads. It may be
	// nil.
	Remember func() error
}

// Refused reports whether a check has failed.
func (p Plan) Refused() bool { return p.Checks.HasError() }

// Step is one step of a plan.
type Step struct {
	Text   string
	ByHand string // the commands and file contents that do the same, without passwords
	Remedy string // what to do if the step fails; may be empty

	// Do carries the step out, within Timeout unless that is zero. It may be nil.
	Do func(context.Context, newdata.Progress) error

	// Until is then checked until nothing is missing, within Timeout. It may be nil. If it returns Headway as fatal,
	// Timeout begins again.
	Until func(context.Context) (missing, fatal error)

	Timeout time.Duration
	Every   time.Duration // between two checks of Until; zero for the usual pause

	// Down means that the step is part of the downtime, which an interruption would make longer.
	Down bool
}

// Headway says how far a step has got that takes as long as the data demand.
type Headway string // it is no failure

func (h Headway) Error() string { return string(h) }

// The timeouts of steps.
const (
	StepWait     = time.Minute      // for a step that changes files or calls a tool
	ShutdownWait = 30 * time.Minute // for a checkpoint or a shutdown, which writes all dirty buffers
)

// Builder makes a plan for one instance on a machine.
type Builder struct {
	Plan
	local.Machine
	Layout local.Layout
}

// Stage is one part of the planning. It adds checks and steps; its error means that something could not be found out.
type Stage func(context.Context) error

// Run runs stages until one has a failed check.
func (b *Builder) Run(ctx context.Context, stages ...Stage) error {
	for _, s := range stages {
		if b.Refused() {
			break
		}
		if err := s(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Result returns the plan, without steps if it is refused.
func (b *Builder) Result(err error) (Plan, error) {
	if b.Refused() || b.Steps == nil {
		b.Steps, b.Choices, b.Downtime = []Step{}, "", ""
	}
	if b.Refused() {
		b.Next = nil
	}
	return b.Plan, err
}

// RefuseForNow is Checks.Fail for an obstacle that ends without a person, so that the command waits for that.
func (b *Builder) RefuseForNow(check, found, expected, todo string) {
	b.Checks.Fail(check, "", found, expected, todo)
	b.Passing = found
}

// Ignore is Checks.Warn for a flag without effect. That is shown even if there is nothing to do.
func (b *Builder) Ignore(check, found, expected, todo string) {
	b.Checks.Warn(check, "", found, expected, todo)
	b.Ignored = append(b.Ignored, b.Checks[len(b.Checks)-1])
}

// Add appends a step that only does something, within StepWait.
func (b *Builder) Add(text, byHand string, do func(context.Context) error) {
	b.Steps = append(b.Steps, Step{Text: text, ByHand: byHand, Do: WithoutProgress(do), Timeout: StepWait})
}

func WithoutProgress(do func(context.Context) error) func(context.Context, newdata.Progress) error {
	return func(ctx context.Context, _ newdata.Progress) error { return do(ctx) }
}

// AddProgram appends a step that runs a program: as user, or as root if that is nil.
func (b *Builder) AddProgram(text string, user *runner.User, path string, args ...string) {
	c := runner.Cmd{Path: path, Args: args, User: user}
	b.Add(text, ByHand(c), func(ctx context.Context) error { return RunProgram(ctx, c) })
}

// AddChange appends a step that changes the CIB.
func (b *Builder) AddChange(text string, change crm.Change) {
	b.Add(text, ChangeByHand(change), func(ctx context.Context) error { return b.Cluster.Apply(ctx, change) })
}

// ChangeByHand returns the command that changes the CIB.
func ChangeByHand(change crm.Change) string {
	return "cibadmin " + shell.Line(change.Args...) + " --xml-pipe " + shell.Input(change.XML)
}

// ByHand returns the command line that runs a program.
func ByHand(c runner.Cmd) string {
	words := append([]string{c.Path}, c.Args...)
	if len(c.Env) > 0 {
		words = append(append([]string{"env"}, c.Env...), words...)
	}
	if c.User != nil {
		return shell.As(c.User.Name, words...)
	}
	return shell.Line(words...)
}

// RunProgram runs a program, and returns an error with its output unless it succeeds.
func RunProgram(ctx context.Context, c runner.Cmd) error {
	out, err := runner.Run(ctx, c)
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("%s ended with exit code %d: %s", c.Path, out.Code, strings.TrimSpace(out.Stderr))
	}
	return err
}

func (b *Builder) IsDebian() bool {
	major, _ := b.DebianName(b.Layout)
	return major != ""
}

// Resolve returns the addresses of a node, and refuses a name without any. It takes no remembered address, because the
// files that the plan writes outlast that.
func (b *Builder) Resolve(ctx context.Context, node string) []netip.Addr {
	found, err := names.Default.Fresh(ctx, node)
	if err != nil {
		b.Checks.Fail("names", "", "the name "+node+" does not resolve: "+console.FirstLine(err),
			"an address for each node", "add it to DNS, or to /etc/hosts on every node")
	}
	return found
}
