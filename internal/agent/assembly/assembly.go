package assembly

import (
	"sync"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/cause"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/configure"
	"pgsqlms/internal/agent/consumers"
	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/delay"
	"pgsqlms/internal/agent/demoted"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/journal"
	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/keptrows"
	"pgsqlms/internal/agent/leftover"
	"pgsqlms/internal/agent/nodes"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/outsider"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/primary"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/restart"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/selftest"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/site"
	"pgsqlms/internal/agent/slots"
	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/storage"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/upstream"
	"pgsqlms/internal/agent/validate"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/agent/vote/catchup"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/background"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// Parts holds all parts of the agent for one action.
type Parts struct {
	Req  *action.Request
	Conf config.Config
	Log  *ocf.Logger

	CRM  system.Cluster
	DB   system.Postgres
	Open func(pg.Config) system.Postgres
	Host system.Host
	Disk system.RecordFile

	RunDir  string   // the directory of the files that package state manages
	Environ []string // of the action
	Program string   // the version of this program

	// LimitsOf returns how the launcher is to start a background process.
	LimitsOf func(*Parts, background.Name) background.Limits

	State    *state.Store[ActionState]
	Journal  *journal.Journal
	Launcher *background.Launcher

	// Background runs a promotion's calls to the cluster while PostgreSQL is promoted. The action waits for them before it ends.
	Background sync.WaitGroup

	Dir        *state.Dir
	Peers      *peers.View
	Nodes      *nodes.Reader
	Delay      *delay.Publisher
	Status     *nodestatus.Reporter
	Claim      *claim.Claim
	Server     *server.Server
	Demoted    *demoted.Starter
	Validator  *validate.Validator
	Scores     *score.Keeper
	Cause      *cause.Finder
	Records    *record.Keeper
	Storage    *storage.Checker
	KeptRows   *keptrows.Discarder
	Judge      *judge.Judge
	Promoter   *promotion.Promoter
	Archive    *archive.Keeper
	Outsiders  *outsider.Fetcher
	Slots      *slots.Manager
	Consumers  *consumers.Keeper
	List       *syncrep.Keeper
	Upstream   *upstream.Router
	Divergence *diverge.Judge
	Ballots    *ballot.Box
	Receiver   *hold.Holder
	CatchUp    *catchup.Runner
	Voter      *vote.Voter
	Crashes    *crash.Handler
	Restarts   *restart.Planner
	Settings   *configure.Keeper
	Site       *site.Follower
	Standby    *standby.Monitor
	Primary    *primary.Monitor
	SelfTest   *selftest.Tester
	Leftovers  *leftover.Finder
}

// Assemble opens the state file in RunDir, and builds the parts. The fields above State must be set.
func (a *Parts) Assemble() {
	a.Dir = state.NewDir(a.Req, a.Host, a.RunDir)
	a.State = state.Open(a.StateFile(), a.Log, reconcile)
	a.Wire()
}

// Wire builds the parts, each from those that it may import.
func (a *Parts) Wire() {
	limitsOf := func(name background.Name) background.Limits { return a.LimitsOf(a, name) }
	a.Launcher = background.New(a.Host, a.Environ, limitsOf, a.SaveState)
	all := a.State.All()
	a.Peers = peers.New(a.Req, a.Log, a.CRM)
	a.Nodes = nodes.New(a.Req, a.CRM, a.Host, state.Field(all, nodesPart))
	a.Delay = delay.New(a.Req, a.Log, a.CRM, state.Field(all, delayPart))
	a.Status = nodestatus.New(a.Req, a.Log, a.CRM, a.Host, a.Program, state.Field(all, nodestatusPart))
	a.SelfTest = selftest.New(a.Req, a.Log, a.CRM, a.DB, a.Host, state.Field(all, selftestPart))
	a.Claim = claim.New(a.Req, a.Log, a.DB, a.Host, a.Launcher, a.Dir)
	a.Settings = configure.New(a.Req, a.Conf.Settings, a.Log, a.DB, state.Field(all, configurePart))
	a.Site = site.New(a.Conf.RemotePrimary, a.Log, a.DB)
	a.Server = server.New(
		a.Req, &a.Conf, a.Log, a.DB, a.Open, a.Host, state.Field(all, serverPart), state.Field(all, replayPart), a.Dir, a.Claim, a.Settings)
	view := a.Server.View
	a.Demoted = demoted.New(a.Req, a.Log, a.CRM, a.DB, state.Field(all, demotedPart), a.Server)
	a.Validator = validate.New(a.Req, &a.Conf, a.CRM, a.DB)
	a.Scores = score.New(a.Req, &a.Conf, a.Log, a.CRM, a.Host, state.Field(all, scorePart), view, a.Nodes)
	a.Cause = cause.New(a.Req, a.Log, a.CRM, a.Host, a.Journal, a.Launcher, a.Dir, a.Scores)
	a.Records = record.New(
		a.Req, &a.Conf, a.Log, a.CRM, a.DB, a.Host, a.Disk, a.Program, state.Field(all, recordPart), a.Journal, a.Peers, view,
		a.Cause, a.notStreaming,
	)
	a.wireProtocols(all)
}

// wireProtocols builds the parts that may depend on the record.
func (a *Parts) wireProtocols(all state.Section[ActionState]) {
	view := a.Server.View
	a.Storage = storage.New(
		a.Req, &a.Conf, a.Log, a.DB, a.Host, state.Field(all, storagePart), a.Dir, a.Status, a.Server, a.Scores, a.Records,
	)
	a.Judge = judge.New(a.Req, &a.Conf, a.Log, a.CRM, a.DB, state.Field(all, judgePart), a.Validator)
	a.Promoter = promotion.New(a.Req, &a.Conf, a.Log, a.DB, a.Host, state.Field(all, promotionPart), a.Server)
	a.Archive = archive.New(
		a.Req, a.Log, a.CRM, a.DB, a.Host, state.Field(all, archivePart), a.Launcher, a.Dir, view, a.Scores,
	)
	a.KeptRows = keptrows.New(a.Req, a.Log, a.DB, a.Records)
	a.Outsiders = outsider.New(&a.Conf, a.Log, a.DB, a.Host, state.Field(all, outsiderPart), a.Launcher, a.Dir, a.Nodes)
	a.Slots = slots.New(a.Req, &a.Conf, a.Log, a.CRM, a.DB, a.Host, state.Field(all, slotsPart), view, a.Scores)
	a.Consumers = consumers.New(a.Req, &a.Conf, a.Log, a.CRM, a.DB, a.Host, state.Field(all, consumersPart), a.Nodes)
	a.List = syncrep.New(
		a.Req, &a.Conf, a.Log, a.CRM, a.DB, a.Host, state.Field(all, syncrepPart), a.Peers, view, a.Scores, a.Records, a.Nodes,
	)
	a.Upstream = upstream.New(a.Req, &a.Conf, a.Log, a.DB, a.Host, state.Field(all, upstreamPart), a.Peers, a.Nodes, a.Scores, a.Records)
	a.Divergence = diverge.New(
		a.Req, &a.Conf, a.Log, a.CRM, a.DB, a.Host, state.Field(all, divergePart), a.Journal, a.Launcher, a.Peers, a.Status,
		view, a.Scores, a.Records,
	)
	a.Ballots = ballot.New(
		a.Req, &a.Conf, a.Log, a.CRM, a.DB, a.Host, state.Field(all, ballotPart), a.Journal, a.Peers, view, a.Scores, a.Records,
		a.Archive,
	)
	a.Receiver = hold.New(
		a.Req, a.Log, a.CRM, a.DB, a.Host, a.Launcher, a.Dir, view.Replay, a.Records, a.Divergence, a.Ballots, a.Upstream, a.Slots,
	)
	a.CatchUp = catchup.New(a.Req, a.Log, a.DB, a.Host, state.Field(all, catchupPart), a.Server, a.Ballots, a.Receiver)
	a.Voter = vote.New(
		a.Req, &a.Conf, a.Log, a.CRM, a.DB, a.Host, state.Field(all, votePart), a.Journal, &a.Background, a.Dir, a.Peers,
		a.Status, view, a.Scores, a.Cause, a.Records, a.List, a.Ballots, a.Receiver, a.Nodes, a.CatchUp, a.Outsiders,
	)
	a.Crashes = crash.New(
		a.Req, &a.Conf, a.Log, a.CRM, a.DB, a.Host, state.Field(all, crashPart), a.Dir, a.Claim, a.Server, a.Scores, a.Records,
		a.readLastMonitor,
	)
	a.Restarts = restart.New(
		a.Req, a.Log, a.CRM, a.DB, a.Host, state.Field(all, restartPart), a.Launcher, a.Status, a.Claim, a.Server, a.Nodes,
	)
	a.Standby = standby.New(
		a.Req, &a.Conf, a.Log, a.DB, a.Host, state.Field(all, standbyPart), a.Peers, a.Status, a.Server, a.Scores, a.Records,
		a.Slots, a.List, a.Upstream, a.Divergence, a.Receiver, a.Voter, a.Restarts,
	)
	a.Leftovers = leftover.New(a.Req, &a.Conf, a.Log, a.CRM, a.Host, a.Program, state.Field(all, leftoverPart))
	a.Primary = primary.New(a.Req, &a.Conf, a.Log, a.CRM, a.DB, a.Host, view, a.Scores, a.Records, a.List, a.Ballots)
}
