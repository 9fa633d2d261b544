package assembly

import (
	"sync"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/cause"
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
	"pgsqlms/internal/agent/server/replay"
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
	"pgsqlms/internal/pg"
)

// Parts holds all parts of the agent for one action.
type Parts struct {
	action.Env
	Open func(pg.Config) system.Postgres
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
	a.Peers = &peers.View{Env: a.Env}
	a.Nodes = &nodes.Reader{Env: a.Env, State: section[nodes.State](a)}
	a.Delay = &delay.Publisher{Env: a.Env, State: section[delay.State](a)}
	a.Status = &nodestatus.Reporter{Env: a.Env, Version: a.Program, State: section[nodestatus.State](a)}
	a.SelfTest = &selftest.Tester{Env: a.Env, State: section[selftest.State](a)}
	a.Claim = &claim.Claim{Env: a.Env, Launcher: a.Launcher, Dir: a.Dir}
	a.Settings = &configure.Keeper{Env: a.Env, State: section[configure.State](a)}
	a.Site = &site.Follower{Env: a.Env}
	view := server.NewView(a.Env, a.Dir, section[server.State](a), section[replay.State](a))
	a.Server = &server.Server{View: view, Open: a.Open, Claim: a.Claim, Settings: a.Settings}
	a.Demoted = &demoted.Starter{Env: a.Env, State: section[demoted.State](a), Server: a.Server}
	a.Validator = &validate.Validator{Env: a.Env}
	a.Scores = &score.Keeper{Env: a.Env, State: section[score.State](a), Server: view, Nodes: a.Nodes}
	a.Cause = &cause.Finder{Env: a.Env, Journal: a.Journal, Launcher: a.Launcher, Dir: a.Dir, Scores: a.Scores}
	a.Records = &record.Keeper{
		Env: a.Env, Disk: a.Disk, Program: a.Program, State: section[record.State](a), Journal: a.Journal, Peers: a.Peers,
		Server: view, Cause: a.Cause, NotStreaming: a.notStreaming,
	}
	a.wireProtocols()
}

// wireProtocols builds the parts that may depend on the record.
func (a *Parts) wireProtocols() {
	view := a.Server.View
	a.Storage = &storage.Checker{
		Env: a.Env, State: section[storage.State](a), Dir: a.Dir, Status: a.Status, Server: a.Server, Scores: a.Scores,
		Records: a.Records,
	}
	a.Judge = &judge.Judge{Env: a.Env, State: section[judge.State](a), Validator: a.Validator}
	a.Promoter = &promotion.Promoter{Env: a.Env, State: section[promotion.State](a), Server: a.Server}
	a.Archive = &archive.Keeper{
		Env: a.Env, State: section[archive.State](a), Launcher: a.Launcher, Dir: a.Dir, Server: view, Scores: a.Scores,
	}
	a.KeptRows = &keptrows.Discarder{Env: a.Env, Records: a.Records}
	a.Outsiders = &outsider.Fetcher{Env: a.Env, State: section[outsider.State](a), Launcher: a.Launcher, Dir: a.Dir, Nodes: a.Nodes}
	a.Slots = &slots.Manager{Env: a.Env, State: section[slots.State](a), Server: view, Scores: a.Scores}
	a.Consumers = &consumers.Keeper{Env: a.Env, State: section[consumers.State](a), Nodes: a.Nodes}
	a.List = &syncrep.Keeper{
		Env: a.Env, State: section[syncrep.State](a), Peers: a.Peers, Server: view, Scores: a.Scores, Records: a.Records,
		Nodes: a.Nodes,
	}
	a.Upstream = &upstream.Router{
		Env: a.Env, State: section[upstream.State](a), Peers: a.Peers, Nodes: a.Nodes, Scores: a.Scores, Records: a.Records,
	}
	a.Divergence = &diverge.Judge{
		Env: a.Env, State: section[diverge.State](a), Journal: a.Journal, Launcher: a.Launcher, Peers: a.Peers, Status: a.Status,
		Server: view, Scores: a.Scores, Records: a.Records,
	}
	a.Ballots = &ballot.Box{
		Env: a.Env, State: section[ballot.State](a), Journal: a.Journal, Peers: a.Peers, Server: view, Scores: a.Scores,
		Records: a.Records, Archive: a.Archive,
	}
	a.Receiver = &hold.Holder{
		Env: a.Env, Launcher: a.Launcher, Dir: a.Dir, Replay: view.Replay, Records: a.Records, Divergence: a.Divergence,
		Ballots: a.Ballots, Upstream: a.Upstream, Slots: a.Slots,
	}
	a.CatchUp = &catchup.Runner{
		Env: a.Env, State: section[catchup.State](a), Server: a.Server, Ballots: a.Ballots, Receiver: a.Receiver,
	}
	a.Voter = &vote.Voter{
		Env: a.Env, State: section[vote.State](a), Journal: a.Journal, Background: &a.Background, Dir: a.Dir, Peers: a.Peers,
		Status: a.Status, Server: view, Scores: a.Scores, Cause: a.Cause, Records: a.Records, List: a.List, Ballots: a.Ballots,
		Receiver: a.Receiver, Nodes: a.Nodes, CatchUp: a.CatchUp, Outsiders: a.Outsiders,
	}
	a.Crashes = &crash.Handler{
		Env: a.Env, State: section[crash.State](a), Dir: a.Dir, Claim: a.Claim, Server: a.Server, Scores: a.Scores,
		Records: a.Records, ReadLastMonitor: a.readLastMonitor,
	}
	a.Restarts = &restart.Planner{
		Env: a.Env, State: section[restart.State](a), Launcher: a.Launcher, Status: a.Status, Claim: a.Claim, Server: a.Server,
		Nodes: a.Nodes,
	}
	a.Standby = &standby.Monitor{
		Env: a.Env, State: section[standby.State](a), Peers: a.Peers, Status: a.Status, Server: a.Server, Scores: a.Scores,
		Records: a.Records, Slots: a.Slots, List: a.List, Upstream: a.Upstream, Divergence: a.Divergence, Receiver: a.Receiver,
		Voter: a.Voter, Restarts: a.Restarts,
	}
	a.Leftovers = &leftover.Finder{Env: a.Env, Version: a.Program, State: section[leftover.State](a)}
	a.Primary = &primary.Monitor{
		Env: a.Env, Server: view, Scores: a.Scores, Records: a.Records, List: a.List, Ballots: a.Ballots,
	}
}
