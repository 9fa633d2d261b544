package agent

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/pacemaker"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/trace"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/failpoint"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// Process holds the arguments, environment and output streams of the agent's process.
type Process struct {
	Args     []string // without the program's name
	Environ  []string
	Stdout   io.Writer
	Stderr   io.Writer
	Terminal bool // standard error is a terminal
	Started  time.Time
	Version  string
}

// agent runs one action. No other package can reach it: each gets only the parts that it needs.
type agent struct{ *assembly.Parts }

type actionFunc func(*agent, context.Context) (ocf.ExitCode, error)

// actions are the actions that need the resource's parameters, by their OCF names.
var actions = map[string]actionFunc{
	metadata.Start:       (*agent).startOrRepair,
	metadata.Stop:        (*agent).stop,
	metadata.Monitor:     (*agent).monitor,
	metadata.Promote:     (*agent).promote,
	metadata.Demote:      (*agent).demote,
	metadata.Notify:      (*agent).notify,
	metadata.Reload:      (*agent).reload,
	metadata.ValidateAll: (*agent).validate,
}

// Run runs the action that p names on this machine, and returns the exit code.
func Run(ctx context.Context, p Process) ocf.ExitCode {
	action.DieBySignal()
	return RunOn(ctx, system.Local(p.Environ), p)
}

// RunHook runs this program as PostgreSQL's restore_command or recovery_end_command, if the arguments ask for that.
func RunHook(args []string, stderr io.Writer) (code int, asked bool) {
	if code, asked := system.FilterRestore(context.Background(), args, stderr); asked {
		return code, true
	}
	return system.RestoreUnlogged(context.Background(), args, stderr)
}

// RunOn is Run on the given system, which may be a simulated one. meta-data and methods are answered before any
// parameter is read.
func RunOn(ctx context.Context, sys system.System, p Process) ocf.ExitCode {
	req := ocf.ParseRequest(p.Args, p.Environ, p.Started)
	req.ExtendIfLate(time.Now())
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
	case metadata.Methods:
		fmt.Fprintln(p.Stdout, strings.Join(metadata.MethodNames(), "\n"))
		return ocf.Success
	case "failpoints":
		if steps := failpoint.Names(); len(steps) > 0 {
			fmt.Fprintln(p.Stdout, strings.Join(steps, "\n"))
			return ocf.Success
		}
	}
	do, isAction := actions[req.Action]
	b := backgroundProcess(background.Name(req.Action))
	switch {
	case !isAction && b.run == nil && b.unbounded == nil:
		err := reason.UnknownAction.With(req.Action, strings.Join(metadata.MethodNames(), ", "))
		log.ExitReason(ocf.Explain(err))
		return err.Code
	case !req.HasResource:
		meant := meantBy(ctx, pacemaker.NewClient(sys.Cluster, &req), req.Action)
		return req.RefuseTyped(p.Stderr, metadata.Name, meant)
	case b.unbounded != nil:
		return b.unbounded(ctx, sys, p, req, log)
	case b.run != nil:
		do = b.run
	}
	if idle(req) {
		trace.Result(log, req, ocf.Success, nil)
		return ocf.Success
	}
	if log.Debugging() {
		sys, do = trace.System(sys, log), traced(do, isAction && req.Node() == "")
	}
	ctx, cancel := context.WithDeadline(ctx, req.Deadline)
	defer cancel()
	journal := action.NewJournal(req, journalWriter(sys.Host, p, req, log))
	code, err := action.WithinTimeout(req, func() (ocf.ExitCode, error) {
		return action.RecoverPanic(log, func() (ocf.ExitCode, error) {
			a := newAgent(ctx, sys, p, req, log, journal)
			defer a.SaveState()
			a.yieldToPAF(ctx)
			code, err := do(a, ctx)
			a.Req.NameNodeIn(ctx, err)
			return code, err
		})
	})
	defer journal.End(code, err)
	return conclude(req, log, code, err)
}

// traced adds debug output to an action. Only one that a person runs makes further queries for it: when Pacemaker runs
// the action, the setting must not delay a failover.
func traced(do actionFunc, byHand bool) actionFunc {
	return func(a *agent, ctx context.Context) (ocf.ExitCode, error) {
		trace.Request(a.Env)
		code, err := do(a, ctx)
		if byHand && !a.Storage.HasHung() {
			trace.Survey(ctx, a.Env)
		}
		return code, err
	}
}

// conclude passes the exit reason to Pacemaker, and returns the exit code.
func conclude(req ocf.Request, log *ocf.Logger, code ocf.ExitCode, err error) ocf.ExitCode {
	if err != nil && req.Action == metadata.Notify { // which always succeeds
		log.Warnf("%v", err)
		code, err = ocf.Success, nil
	}
	trace.Result(log, req, code, err)
	switch {
	case err == nil:
	case nodestatus.IsDegraded(code):
		log.Degraded(req.Explain(err))
	default:
		log.ExitReason(req.Explain(err))
	}
	return code
}

// newAgent reads the parameters and builds the parts for one action.
func newAgent(
	ctx context.Context, sys system.System, p Process, req ocf.Request, log *ocf.Logger, journal *action.Journal,
) *agent {
	conf := action.ReadConfig(ctx, sys, req, runner.Variable(p.Environ, "PGSQLMS_LOG_DIR"))
	a := &assembly.Parts{
		Req: action.New(req, sys.Cluster), Conf: &conf, Log: log, Host: sys.Host,
		Cluster: sys.Cluster, Journal: journal, Open: sys.Open, Disk: sys.Host.RecordFile(req.Instance),
		RunDir:  runDir(p.Environ),
		Environ: p.Environ, Program: p.Version, LimitsOf: limitsOf,
	}
	a.DB = sys.Open(a.Conf.Instance())
	a.Assemble()
	return &agent{a}
}

// runDir returns the directory of the state file.
func runDir(environ []string) string {
	return cmp.Or(runner.Variable(environ, "HA_RSCTMP"), journal.DefaultRecentDir)
}

// stateUnknown fails an action that cannot find out the state of the instance.
func (a *agent) stateUnknown(err error) (ocf.ExitCode, error) {
	return reason.Refuse(reason.StateUnknown.Because(err, a.Conf.DataDir))
}
