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
	req  *request
	conf config
	log  *ocf.Logger

	crm  system.Cluster
	db   system.Postgres
	open func(pg.Config) system.Postgres
	host system.Host
	disk system.RecordFile

	runDir  string   // where what later actions need to know is left
	environ []string // of the action
	program string   // the version of this one

	memory   *stateFile[actionState]
	journal  *journal
	launcher *launcher

	// background is what a promotion does in the cluster while PostgreSQL is promoted. The action
	// waits for it before it ends.
	background sync.WaitGroup

	dir        *runFiles
	peers      *peerView
	status     *statusReporter
	claim      *deathClaim
	server     *serverControl
	validator  *configValidator
	scores     *scoreKeeper
	cause      *causeFinder
	records    *recordKeeper
	storage    *storageWatch
	judge      *monitorJudge
	promoter   *promotionDriver
	archive    *archiveKeeper
	slots      *slotManager
	list       *listKeeper
	divergence *divergenceJudge
	ballots    *ballotBox
	receiver   *receiverHold
	voter      *electionVoter
	crashes    *crashHandler
	restarts   *plannedRestart
	standby    *standbyMonitor
	primary    *primaryMonitor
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
			a := newAgent(ctx, sys, p, req, log, journal)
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

func newAgent(ctx context.Context, sys system.System, p Process, req ocf.Request, log *ocf.Logger, journal *journal) *agent {
	env := func(name string) string { return command.Variable(p.Environ, name) }
	a := &agent{
		req: newRequest(req, sys.Cluster), conf: readConfig(ctx, sys, req, env("PGSQLMS_LOG_DIR")), log: log, journal: journal,
		crm: sys.Cluster, host: sys.Host, open: sys.Open, disk: sys.Host.RecordFile(req.Instance),
		runDir:  cmp.Or(env("HA_RSCTMP"), past.DefaultRecentDir),
		environ: p.Environ, program: p.Version,
	}
	a.db = sys.Open(a.conf.instance())
	a.dir = newRunFiles(a.req, a.host, a.runDir)
	a.memory = openState(a.memoryFile(), log, reconcile)
	a.wire()
	return a
}

// wire builds the parts of the agent, each from those below it.
func (a *agent) wire() {
	a.launcher = newLauncher(a.host, a.environ, a.limitsOf, a.keepMemory)
	all := a.memory.all()
	a.peers = newPeerView(a.req, a.log, a.crm)
	a.status = newStatusReporter(
		a.req, a.log, a.crm, a.host, a.program, field(all, func(m *actionState) *nodestatusState { return &m.nodestatusState }),
	)
	a.claim = newDeathClaim(a.req, a.log, a.db, a.host, a.launcher, a.dir)
	a.server = newServerControl(
		a.req, &a.conf, a.log, a.db, a.open, a.host, field(all, func(m *actionState) *serverState { return &m.serverState }),
		a.dir, a.claim,
	)
	a.validator = newConfigValidator(a.req, &a.conf, a.crm, a.db)
	a.scores = newScoreKeeper(
		a.req, &a.conf, a.log, a.crm, a.host, field(all, func(m *actionState) *scoreState { return &m.scoreState }), a.server,
	)
	a.cause = newCauseFinder(a.req, a.log, a.crm, a.host, a.journal, a.launcher, a.dir, a.scores)
	a.records = newRecordKeeper(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, a.disk, a.program,
		field(all, func(m *actionState) *recordState { return &m.recordState }), a.journal, a.peers, a.server, a.cause,
		a.notStreaming,
	)
	a.storage = newStorageWatch(
		a.req, &a.conf, a.log, a.db, a.host, field(all, func(m *actionState) *storageState { return &m.storageState }), a.dir,
		a.status, a.server, a.scores, a.records,
	)
	a.judge = newMonitorJudge(
		a.req, &a.conf, a.log, a.crm, a.db, field(all, func(m *actionState) *judgeState { return &m.judgeState }), a.server,
		a.validator,
	)
	a.promoter = newPromotionDriver(
		a.req, &a.conf, a.log, a.db, a.host, field(all, func(m *actionState) *promotionState { return &m.promotionState }),
		a.server,
	)
	a.archive = newArchiveKeeper(
		a.req, a.log, a.crm, a.db, a.host, field(all, func(m *actionState) *archiveState { return &m.archiveState }), a.launcher,
		a.dir, a.server, a.scores,
	)
	a.slots = newSlotManager(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, field(all, func(m *actionState) *slotsState { return &m.slotsState }),
		a.server, a.scores,
	)
	a.list = newListKeeper(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, field(all, func(m *actionState) *syncrepState { return &m.syncrepState }),
		a.peers, a.server, a.scores, a.records,
	)
	a.divergence = newDivergenceJudge(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, field(all, func(m *actionState) *divergeState { return &m.divergeState }),
		a.journal, a.launcher, a.peers, a.status, a.server, a.scores, a.records,
	)
	a.ballots = newBallotBox(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, field(all, func(m *actionState) *ballotState { return &m.ballotState }),
		a.journal, a.peers, a.server, a.scores, a.records, a.archive,
	)
	a.receiver = newReceiverHold(
		a.req, a.log, a.crm, a.db, a.host, a.launcher, a.dir, a.server, a.records, a.divergence, a.ballots,
	)
	a.voter = newElectionVoter(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, field(all, func(m *actionState) *voteState { return &m.voteState }),
		a.journal, &a.background, a.dir, a.peers, a.status, a.server, a.scores, a.cause, a.records, a.list, a.ballots,
		a.receiver,
	)
	a.crashes = newCrashHandler(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, field(all, func(m *actionState) *crashState { return &m.crashState }), a.dir,
		a.claim, a.server, a.scores, a.records, a.readLastMonitor,
	)
	a.restarts = newPlannedRestart(
		a.req, a.log, a.crm, a.db, a.host, field(all, func(m *actionState) *restartState { return &m.restartState }), a.launcher,
		a.status, a.claim, a.server,
	)
	a.standby = newStandbyMonitor(
		a.req, &a.conf, a.log, a.db, a.host, field(all, func(m *actionState) *standbyState { return &m.standbyState }), a.peers,
		a.status, a.server, a.scores, a.records, a.slots, a.list, a.divergence, a.receiver, a.voter, a.restarts,
	)
	a.primary = newPrimaryMonitor(
		a.req, &a.conf, a.log, a.crm, a.db, a.host, a.server, a.scores, a.records, a.list, a.ballots,
	)
}

func (srv *serverControl) openInstance() { srv.db = srv.open(srv.conf.instance()) }

// refuse is how an action ends with an error that carries its exit code.
func refuse(err error) (ocf.ExitCode, error) { return ocf.CodeOf(err), err }

// nodeName is this node's name in the cluster: from Pacemaker, or asked for where a
// person runs the action.
func (rq *request) nodeName(ctx context.Context) (string, error) {
	if rq.knownNode != "" {
		return rq.knownNode, nil
	}
	name, err := rq.names.NodeName(ctx)
	if err != nil {
		return "", reasonTools.Because(err)
	}
	rq.knownNode = name
	return name, nil
}

// transition is the promotion under way as Pacemaker's lists describe it.
func (rq *request) transition() election.Transition { return election.Classify(lists(rq.Notify)) }

func lists(n ocf.Notification) election.Lists {
	return election.Lists{
		Active: n.Active, Promoted: n.Promoted, Unpromoted: n.Unpromoted,
		Start: n.Start, Stop: n.Stop, Promote: n.Promote, Demote: n.Demote,
	}
}

// knownName returns what nodeName has found before.
func (rq *request) knownName() string { return rq.knownNode }
