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

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/cause"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/journal"
	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/primary"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/restart"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/slots"
	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/storage"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/validate"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/command"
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
	req  *action.Request
	conf config.Config
	log  *ocf.Logger

	crm  system.Cluster
	db   system.Postgres
	open func(pg.Config) system.Postgres
	host system.Host
	disk system.RecordFile

	runDir  string   // where what later actions need to know is left
	environ []string // of the action
	program string   // the version of this one

	memory   *state.Store[actionState]
	journal  *journal.Journal
	launcher *background.Launcher

	// background is what a promotion does in the cluster while PostgreSQL is promoted. The action
	// waits for it before it ends.
	background sync.WaitGroup

	dir        *state.Dir
	peers      *peers.View
	status     *nodestatus.Reporter
	claim      *claim.Claim
	server     *server.Server
	validator  *validate.Validator
	scores     *score.Keeper
	cause      *cause.Finder
	records    *record.Keeper
	storage    *storage.Watch
	judge      *judge.Judge
	promoter   *promotion.Promoter
	archive    *archive.Keeper
	slots      *slots.Manager
	list       *syncrep.Keeper
	divergence *diverge.Judge
	ballots    *ballot.Box
	receiver   *hold.Holder
	voter      *vote.Voter
	crashes    *crash.Handler
	restarts   *restart.Planner
	standby    *standby.Monitor
	primary    *primary.Monitor
}

type actionFunc func(*agent, context.Context) (ocf.ExitCode, error)

// The actions that need a configuration, by the names Pacemaker gives them.
var actions = map[string]actionFunc{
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
	if b, found := backgroundProcess(background.Name(req.Action)); found && b.unbounded != nil {
		return b.unbounded(ctx, sys, p, req, log)
	} else if found && b.run != nil {
		do, known = b.run, true
	}
	if !known {
		err := reason.NoAction.With(req.Action, strings.Join(metadata.MethodNames(), ", "))
		log.ExitReason(ocf.Explain(err))
		return err.Code
	}
	if idle(req) {
		return ocf.Success
	}
	ctx, cancel := context.WithDeadline(ctx, req.Deadline)
	defer cancel()
	journal := journal.New(req, noteDown(sys.Host, p, req, log))
	code, err := inTime(req, func() (ocf.ExitCode, error) {
		return contained(log, func() (ocf.ExitCode, error) {
			a := newAgent(ctx, sys, p, req, log, journal)
			defer a.keepMemory()
			return do(a, ctx)
		})
	})
	defer journal.End(code, err)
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
	case nodestatus.IsDegraded(code):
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
		return reason.Refuse(reason.Overdue.With(req.Action, req.Timeout))
	}
	return code, err
}

func newAgent(ctx context.Context, sys system.System, p Process, req ocf.Request, log *ocf.Logger, journal *journal.Journal) *agent {
	env := func(name string) string { return command.Variable(p.Environ, name) }
	a := &agent{
		req: action.New(req, sys.Cluster), conf: config.Read(ctx, sys, req, env("PGSQLMS_LOG_DIR")), log: log, journal: journal,
		crm: sys.Cluster, host: sys.Host, open: sys.Open, disk: sys.Host.RecordFile(req.Instance),
		runDir:  cmp.Or(env("HA_RSCTMP"), past.DefaultRecentDir),
		environ: p.Environ, program: p.Version,
	}
	a.db = sys.Open(a.conf.Instance())
	a.dir = state.New(a.req, a.host, a.runDir)
	a.memory = state.Open(a.memoryFile(), log, reconcile)
	a.wire()
	return a
}

// wire builds the parts of the agent, each from those below it.
func (a *agent) wire() {
	a.launcher = background.New(a.host, a.environ, a.limitsOf, a.keepMemory)
	all := a.memory.All()
	a.peers = peers.New(a.req, a.log, a.crm)
	a.status = nodestatus.New(
		a.req, a.log, a.crm, a.host, a.program, state.Field(all, func(m *actionState) *nodestatus.State { return &m.nodestatusState }),
	)
	a.claim = claim.New(a.req, a.log, a.db, a.host, a.launcher, a.dir)
	a.server = server.New(
		a.req, &a.conf, a.log, a.db, a.open, a.host, state.Field(all, func(m *actionState) *server.State { return &m.serverState }),
		a.dir, a.claim,
	)
	a.validator = validate.New(a.req, &a.conf, a.crm, a.db)
	a.scores = score.New(
		a.req, &a.conf, a.log, a.crm, a.host, state.Field(all, func(m *actionState) *score.State { return &m.scoreState }), a.server,
	)
	a.cause = cause.New(a.req, a.log, a.crm, a.host, a.journal, a.launcher, a.dir, a.scores)
	a.records = record.New(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, a.disk, a.program,
		state.Field(all, func(m *actionState) *record.State { return &m.recordState }), a.journal, a.peers, a.server, a.cause,
		a.notStreaming,
	)
	a.storage = storage.New(
		a.req, &a.conf, a.log, a.db, a.host, state.Field(all, func(m *actionState) *storage.State { return &m.storageState }), a.dir,
		a.status, a.server, a.scores, a.records,
	)
	a.judge = judge.New(
		a.req, &a.conf, a.log, a.crm, a.db, state.Field(all, func(m *actionState) *judge.State { return &m.judgeState }), a.server,
		a.validator,
	)
	a.promoter = promotion.New(
		a.req, &a.conf, a.log, a.db, a.host, state.Field(all, func(m *actionState) *promotion.State { return &m.promotionState }),
		a.server,
	)
	a.archive = archive.New(
		a.req, a.log, a.crm, a.db, a.host, state.Field(all, func(m *actionState) *archive.State { return &m.archiveState }), a.launcher,
		a.dir, a.server, a.scores,
	)
	a.slots = slots.New(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, state.Field(all, func(m *actionState) *slots.State { return &m.slotsState }),
		a.server, a.scores,
	)
	a.list = syncrep.New(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, state.Field(all, func(m *actionState) *syncrep.State { return &m.syncrepState }),
		a.peers, a.server, a.scores, a.records,
	)
	a.divergence = diverge.New(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, state.Field(all, func(m *actionState) *diverge.State { return &m.divergeState }),
		a.journal, a.launcher, a.peers, a.status, a.server, a.scores, a.records,
	)
	a.ballots = ballot.New(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, state.Field(all, func(m *actionState) *ballot.State { return &m.ballotState }),
		a.journal, a.peers, a.server, a.scores, a.records, a.archive,
	)
	a.receiver = hold.New(
		a.req, a.log, a.crm, a.db, a.host, a.launcher, a.dir, a.server, a.records, a.divergence, a.ballots,
	)
	a.voter = vote.New(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, state.Field(all, func(m *actionState) *vote.State { return &m.voteState }),
		a.journal, &a.background, a.dir, a.peers, a.status, a.server, a.scores, a.cause, a.records, a.list, a.ballots,
		a.receiver,
	)
	a.crashes = crash.New(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, state.Field(all, func(m *actionState) *crash.State { return &m.crashState }), a.dir,
		a.claim, a.server, a.scores, a.records, a.readLastMonitor,
	)
	a.restarts = restart.New(
		a.req, a.log, a.crm, a.db, a.host, state.Field(all, func(m *actionState) *restart.State { return &m.restartState }), a.launcher,
		a.status, a.claim, a.server,
	)
	a.standby = standby.New(
		a.req, &a.conf, a.log, a.db, a.host, state.Field(all, func(m *actionState) *standby.State { return &m.standbyState }), a.peers,
		a.status, a.server, a.scores, a.records, a.slots, a.list, a.divergence, a.receiver, a.voter, a.restarts,
	)
	a.primary = primary.New(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, a.server, a.scores, a.records, a.list, a.ballots,
	)
}
