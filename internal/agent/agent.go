package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/failpoint"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
)

// Process is what the agent is given by its process.
type Process struct {
	Args     []string // without the program's name
	Environ  []string
	Stdout   io.Writer
	Stderr   io.Writer
	Terminal bool // standard error is a terminal
	Started  time.Time
	Version  string
}

// agent is one action under way.
type agent struct {
	req  ocf.Request
	conf config
	log  *ocf.Logger
	db   system.Postgres
	crm  system.Cluster
	host system.Host
	open func(pg.Config) system.Postgres
	node string // cached by nodeName

	disk system.RecordFile // of the record

	runDir string // where what later actions need to know is left
	memory *stateFile[memory]

	wayIn    string   // what is wrong with the way on which the instance is asked; empty for nothing
	stalled  string   // what is wrong with the primary's storage; empty for nothing
	replays  bool     // the instance that was started lets nobody in yet, and makes progress
	handover bool     // the start need not wait for the end of the replay, see handsOver
	environ  []string // of the action
	program  string   // the version of this one

	// background is what a promotion does in the cluster while PostgreSQL is promoted. The action
	// waits for it before it ends.
	background sync.WaitGroup

	journal  *journal
	launcher *launcher
	term     election.Term // that the election has the promotion begin
	lost     election.Loss // what the election says that this node lacks

	stopsInDoubt bool // more nodes may be stopped than the lists say, see completeStops
}

type action func(*agent, context.Context) (ocf.ExitCode, error)

// The actions that need a configuration, by the names Pacemaker gives them.
var actions = map[string]action{
	metadata.Start:       (*agent).start,
	metadata.Stop:        (*agent).stop,
	metadata.Monitor:     (*agent).monitor,
	metadata.Promote:     (*agent).promote,
	metadata.Demote:      (*agent).demote,
	metadata.Notify:      (*agent).notify,
	metadata.Reload:      (*agent).reload,
	metadata.ValidateAll: (*agent).validate,
}

// Run carries out the action that p asks for and returns the process's exit code.
// Meta-data and methods are answered before any configuration is read.
func Run(ctx context.Context, p Process) ocf.ExitCode {
	dieBySignal()
	return RunOn(ctx, system.Local(p.Environ), p)
}

// RunOn is Run in other surroundings than this machine's.
func RunOn(ctx context.Context, sys system.System, p Process) ocf.ExitCode {
	req := ocf.ParseRequest(p.Args, p.Environ, p.Started)
	req.Began(time.Now())
	log := ocf.NewLogger(metadata.Name, req.Instance, p.Environ, p.Stderr, p.Terminal)
	defer log.Close()
	switch req.Action {
	case metadata.MetaData:
		xml := metadata.XML(p.Version)
		if slices.Contains(p.Environ, "OCF_RA_VERSION_MINOR=0") { // as Pacemaker sets it before 2.1
			xml = metadata.WithOlderRoles(xml)
		}
		fmt.Fprint(p.Stdout, xml)
		return ocf.Success
	case system.StoreRecordAction:
		return system.StoreRecord(p.Environ, req.Instance, p.Stderr)
	case metadata.Methods:
		fmt.Fprintln(p.Stdout, strings.Join(metadata.MethodNames(), "\n"))
		return ocf.Success
	case "failpoints":
		if steps := failpoint.Names(); len(steps) > 0 {
			fmt.Fprintln(p.Stdout, strings.Join(steps, "\n"))
			return ocf.Success
		}
	}
	do, known := actions[req.Action]
	if b, found := backgroundProcess(processName(req.Action)); found && b.unbounded != nil {
		return b.unbounded(ctx, sys, p, req, log)
	} else if found && b.run != nil {
		do, known = b.run, true
	}
	if !known {
		err := reasonNoAction.With(req.Action, strings.Join(metadata.MethodNames(), ", "))
		log.ExitReason(ocf.Explain(err))
		return err.Code
	}
	if idle(req) {
		return ocf.Success
	}
	ctx, cancel := context.WithDeadline(ctx, req.Deadline)
	defer cancel()
	journal := newJournal(req, noteDown(sys.Host, p, req, log))
	code, err := inTime(req, func() (ocf.ExitCode, error) {
		return contained(log, func() (ocf.ExitCode, error) {
			a := newAgent(ctx, sys, p, req, log)
			a.journal = journal
			defer a.keepMemory()
			return do(a, ctx)
		})
	})
	defer journal.end(code, err)
	return conclude(req, log, code, err)
}

// conclude tells Pacemaker why an action has ended as it has, and gives the process's exit code.
func conclude(req ocf.Request, log *ocf.Logger, code ocf.ExitCode, err error) ocf.ExitCode {
	if err != nil && req.Action == metadata.Notify { // which always succeeds
		log.Warnf("%v", err)
		return ocf.Success
	}
	switch {
	case err == nil:
	case isDegraded(code):
		log.Degraded(ocf.Explain(err))
	default:
		log.ExitReason(ocf.Explain(err))
	}
	return code
}

// inTime gives an action up that does not come back although its deadline is over: it
// waits where no deadline reaches, in a system call on storage that hangs. Pacemaker
// would kill it a moment later, without a word, and fence the node after a stop.
func inTime(req ocf.Request, do func() (ocf.ExitCode, error)) (ocf.ExitCode, error) {
	ctx, cancel := context.WithDeadline(context.Background(), req.Overdue())
	defer cancel()
	code, err := command.Within(ctx, 0, do)
	if errors.Is(err, command.ErrGivenUp) {
		return refuse(reasonOverdue.With(req.Action, req.Timeout))
	}
	return code, err
}

func newAgent(ctx context.Context, sys system.System, p Process, req ocf.Request, log *ocf.Logger) *agent {
	env := func(name string) string { return command.Variable(p.Environ, name) }
	a := &agent{
		req: req, conf: readConfig(ctx, sys, req, env("PGSQLMS_LOG_DIR")), log: log,
		crm: sys.Cluster, host: sys.Host, open: sys.Open, disk: sys.Host.RecordFile(req.Instance),
		runDir: cmp.Or(env("HA_RSCTMP"), past.DefaultRecentDir),
		node:   req.Node(), environ: p.Environ, program: p.Version,
	}
	a.db = sys.Open(a.conf.instance())
	a.memory = openState(a.memoryFile(), log, reconcile)
	a.wire()
	return a
}

// wire builds the parts of the agent, each from those below it.
func (a *agent) wire() {
	a.launcher = newLauncher(a.host, a.environ, a.limitsOf, a.keepMemory)
}

func (a *agent) openInstance() { a.db = a.open(a.conf.instance()) }

// refuse is how an action ends with an error that carries its exit code.
func refuse(err error) (ocf.ExitCode, error) { return ocf.CodeOf(err), err }

// nodeName is this node's name in the cluster: from Pacemaker, or asked for where a
// person runs the action.
func (a *agent) nodeName(ctx context.Context) (string, error) {
	if a.node != "" {
		return a.node, nil
	}
	name, err := a.crm.NodeName(ctx)
	if err != nil {
		return "", reasonTools.Because(err)
	}
	a.node = name
	return name, nil
}

// transition is the promotion under way as Pacemaker's lists describe it.
func (a *agent) transition() election.Transition { return election.Classify(lists(a.req.Notify)) }

func lists(n ocf.Notification) election.Lists {
	return election.Lists{
		Active: n.Active, Promoted: n.Promoted, Unpromoted: n.Unpromoted,
		Start: n.Start, Stop: n.Stop, Promote: n.Promote, Demote: n.Demote,
	}
}

// knownName returns what nodeName has found before.
func (a *agent) knownName() string { return a.node }
