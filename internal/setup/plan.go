package setup

import (
	"context"
	"fmt"
	"strings"
	"time"

	"pgsqlms/internal/command"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/rejoin"
	"pgsqlms/internal/shell"
)

// Plan is what init or join has found, and what is left to do.
type Plan struct {
	Resource string // the primitive's name
	Node     string
	Checks   diagnosis.Findings
	Steps    []Step   // none if there is nothing to do, or a check has failed
	Downtime string   // for how long a running PostgreSQL will be down, in words
	Next     []string // what to do after the steps

	// Remember stores what a later run needs to know of this one. It is called after the last step, or if there is none, but not in
	// a dry run. It is no step, since it changes nothing that PostgreSQL or Pacemaker reads. It may be nil.
	Remember func() error
}

// Refused reports whether a check has failed.
func (p Plan) Refused() bool { return p.Checks.Count(diagnosis.LevelError) > 0 }

// Step is one step of a plan.
type Step struct {
	Text   string
	ByHand string // the commands and file contents that do the same, without passwords

	// Do carries the step out, within Timeout unless that is zero. It may be nil.
	Do func(context.Context, rejoin.Progress) error

	// Until is then checked until nothing is missing, within Timeout. It may be nil.
	Until func(context.Context) (missing, fatal error)

	Timeout time.Duration

	// Down means that the step is part of the downtime, which an interruption would make longer.
	Down bool
}

// The timeouts of steps.
const (
	stepWait     = time.Minute      // for a step that changes files or calls a tool
	shutdownWait = 30 * time.Minute // for a checkpoint or a shutdown, which writes all dirty buffers
)

// The timeouts of init and join.
const (
	planWait    = time.Minute      // for all that a plan looks at
	startWait   = 5 * time.Minute  // for Pacemaker to start the instance, until it is promoted or streams
	stallWait   = time.Hour        // for pg_basebackup to report progress
	connectWait = 10 * time.Second // for a connection and a few queries
)

// Machine is the machine that is set up.
type Machine struct {
	Cluster *crm.Cluster
	Environ []string
	Root    string // is put before the paths that distributions fix; empty except in tests
}

// builder makes a plan for one instance on a machine.
type builder struct {
	Plan
	Machine
	layout layout
}

// planner holds what Init and Join have in common while they make a plan.
type planner struct {
	builder

	cib      crm.CIB
	state    crm.State
	resource crm.Resource // zero until it is created
	db       *pg.Instance
	data     data
	login    login
	network  network
	ssl      string // the instance's value of that setting
}

// hba returns the editor of pg_hba.conf, with what is known by now.
func (p *planner) hba() hbaEditor {
	return hbaEditor{builder: &p.builder, cib: p.cib, primitive: p.resource, others: p.others(), network: p.network, ssl: p.ssl}
}

// host returns the editor of the operating system, with what is known by now.
func (p *planner) host() hostEditor {
	return hostEditor{builder: &p.builder, db: p.db, postmaster: p.data.postmaster, hasData: !p.data.isVacant()}
}

// stage is one part of the planning. It adds checks and steps; its error means that something could not be found out.
type stage func(context.Context) error

// run runs stages until one has a failed check.
func (b *builder) run(ctx context.Context, stages ...stage) error {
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

// result returns the plan, without steps if it is refused.
func (b *builder) result(err error) (Plan, error) {
	if b.Refused() || b.Steps == nil {
		b.Steps, b.Downtime = []Step{}, ""
	}
	if b.Refused() {
		b.Next = nil
	}
	return b.Plan, err
}

func (b *builder) pass(check, found string) {
	b.Checks.Add(check, "", true, diagnosis.LevelOK, found, "", "")
}

func (b *builder) warn(check, found, expected, todo string) {
	b.Checks.Add(check, "", false, diagnosis.LevelWarning, found, expected, todo)
}

func (b *builder) refuse(check, found, expected, todo string) {
	b.Checks.Add(check, "", false, diagnosis.LevelError, found, expected, todo)
}

// add appends a step that only does something, within stepWait.
func (b *builder) add(text, byHand string, do func(context.Context) error) {
	b.Steps = append(b.Steps, Step{Text: text, ByHand: byHand, Do: withoutProgress(do), Timeout: stepWait})
}

func withoutProgress(do func(context.Context) error) func(context.Context, rejoin.Progress) error {
	return func(ctx context.Context, _ rejoin.Progress) error { return do(ctx) }
}

// addProgram appends a step that runs a program: as user, or as root if that is nil.
func (b *builder) addProgram(text string, user *command.User, path string, args ...string) {
	c := command.Cmd{Path: path, Args: args, User: user}
	b.add(text, byHand(c), func(ctx context.Context) error { return runProgram(ctx, c) })
}

// addChange appends a step that changes the CIB.
func (b *builder) addChange(text string, change crm.Change) {
	script := "cibadmin " + shell.Line(change.Args...) + " --xml-pipe " + shell.Input(change.XML)
	b.add(text, script, func(ctx context.Context) error { return b.Cluster.Apply(ctx, change) })
}

// byHand returns the command line that runs a program.
func byHand(c command.Cmd) string {
	words := append([]string{c.Path}, c.Args...)
	if len(c.Env) > 0 {
		words = append(append([]string{"env"}, c.Env...), words...)
	}
	if c.User != nil {
		return shell.As(c.User.Name, words...)
	}
	return shell.Line(words...)
}

// runProgram runs a program, and returns an error with its output unless it succeeds.
func runProgram(ctx context.Context, c command.Cmd) error {
	out, err := command.Run(ctx, c)
	if err == nil && out.Code != 0 {
		err = fmt.Errorf("%s ended with exit code %d: %s", c.Path, out.Code, strings.TrimSpace(out.Stderr))
	}
	return err
}

// withConn connects to the local instance, and calls use.
func (p *planner) withConn(ctx context.Context, use func(*query.Conn) error) error {
	bounded, cancel := context.WithTimeout(ctx, connectWait)
	defer cancel()
	conn, err := p.db.Connect(bounded)
	if err != nil {
		return err
	}
	defer conn.Close()
	return use(conn)
}

// sqlByHand returns the command that runs SQL on the local instance.
func (p *initPlanner) sqlByHand(sql string) string {
	l := p.layout
	psql := command.Cmd{Path: l.Program("psql"), Args: []string{"-h", l.Host, "-p", l.port(), "-d", "postgres"}, User: &l.User}
	return byHand(psql) + " " + shell.Input(sql)
}
