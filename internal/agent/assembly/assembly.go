package assembly

import (
	"sync"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/clients"
	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/encryption"
	"pgsqlms/internal/agent/flaws"
	"pgsqlms/internal/agent/follower"
	"pgsqlms/internal/agent/judge"
	"pgsqlms/internal/agent/leftover"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/outsider"
	"pgsqlms/internal/agent/pacemaker"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/primary"
	"pgsqlms/internal/agent/promotion"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/restart"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/server/replay"
	"pgsqlms/internal/agent/server/template"
	"pgsqlms/internal/agent/slots"
	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/subscription"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/upstream"
	"pgsqlms/internal/agent/validate"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/sys/background"
)

// Parts holds all parts of the agent for one action.
type Parts struct {
	action.Env
	Cluster system.Cluster // the parts reach it through Env.CRM
	Open    func(pg.Config) system.Postgres
	Disk    system.RecordFile

	RunDir  string   // the directory of the files that package state manages
	Environ []string // of the action
	Program string   // the version of this program

	// LimitsOf returns how the launcher is to start a background process.
	LimitsOf func(*Parts, background.Name) background.Limits

	State    *state.Store[ActionState]
	Journal  *action.Journal
	Launcher *background.Launcher

	// Background runs a promotion's calls to the cluster while PostgreSQL is promoted. The action waits for them before
	// it ends.
	Background sync.WaitGroup

	Dir        *state.Dir
	Attributes *attribute.Publisher
	Peers      *peers.View
	Nodes      *peers.TopologyReader
	PAF        *peers.PAFFinder
	Delay      *nodestatus.DelayPublisher
	Links      *nodestatus.LinkPublisher
	Clients    *clients.Publisher
	Status     *nodestatus.Reporter
	Claim      *claim.Claim
	Server     *server.Server
	Demoted    *server.DemotedStarter
	Validator  *validate.Validator
	Scores     *score.Scorer
	Cause      *record.CauseFinder
	Records    *record.Recorder
	Storage    *judge.StorageChecker
	KeptRows   *promotion.RowDiscarder
	Decider    *judge.Decider
	Promoter   *promotion.Promoter
	Archive    *archive.Backfiller
	Outsiders  *outsider.Fetcher
	Slots      *slots.Manager
	Consumers  *slots.ConsumerKeeper
	List       *syncrep.Changer
	Upstream   *upstream.Router
	Hosts      *upstream.HostKeeper
	Addresses  *upstream.AddressKeeper
	Divergence *diverge.Detector
	Ballots    *ballot.Box
	Receiver   *hold.Holder
	CatchUp    *vote.CatchUpRunner
	Voter      *vote.Voter
	Crashes    *crash.Handler
	Restarts   *restart.Planner
	Settings   *server.SettingsKeeper
	Templates  *template.Keeper
	Follower   *follower.Follower
	Site       *upstream.SiteFollower
	Standby    *standby.Monitor
	Primary    *primary.Monitor
	TLS        *encryption.Enforcer
	SelfTest   *nodestatus.SelfTester
	Flaws      *flaws.Publisher
	Leftovers  *leftover.Finder

	Subscriptions *subscription.Corrector
}

// Assemble opens the state file in RunDir, and builds the parts. The fields above State must be set.
func (a *Parts) Assemble() {
	a.openState()
	a.Wire()
}

// StatusReporter builds only the part that writes the node's status. It needs neither the resource's parameters nor
// PostgreSQL.
func StatusReporter(env action.Env, runDir string) *nodestatus.Reporter {
	a := &Parts{Env: env, RunDir: runDir}
	a.openState()
	attributes := &attribute.Publisher{Env: env, State: section[attribute.State](a)}
	return &nodestatus.Reporter{Env: env, State: section[nodestatus.State](a), Attributes: attributes}
}

func (a *Parts) openState() {
	a.Dir = state.NewDir(a.Req, a.Host, a.RunDir)
	a.State = state.Open(a.StateFile(), a.Log, reconcile)
	a.State.IfLost, a.State.CreatedAt = lostState(), createdAt
}

// Wire builds the parts, each from those that it may import.
func (a *Parts) Wire() {
	a.CRM = pacemaker.NewClient(a.Cluster, &a.Req.Request)
	limitsOf := func(name background.Name) background.Limits { return a.LimitsOf(a, name) }
	a.Launcher = background.New(a.Host, a.Environ, limitsOf, a.SaveState)
	a.Attributes = &attribute.Publisher{Env: a.Env, State: section[attribute.State](a)}
	a.Peers = &peers.View{Env: a.Env}
	a.Nodes = &peers.TopologyReader{Env: a.Env, State: section[peers.TopologyState](a)}
	a.PAF = &peers.PAFFinder{Env: a.Env, State: section[peers.PAFState](a), Nodes: a.Nodes}
	a.Delay = &nodestatus.DelayPublisher{Env: a.Env, State: section[nodestatus.DelayState](a)}
	a.Clients = &clients.Publisher{Env: a.Env, State: section[clients.State](a), Launcher: a.Launcher, Dir: a.Dir}
	a.Links = &nodestatus.LinkPublisher{Env: a.Env, Attributes: a.Attributes}
	a.Status = &nodestatus.Reporter{
		Env: a.Env, Version: a.Program, State: section[nodestatus.State](a), Attributes: a.Attributes,
	}
	a.SelfTest = &nodestatus.SelfTester{Env: a.Env, Attributes: a.Attributes}
	a.Claim = &claim.Claim{Env: a.Env, Launcher: a.Launcher, Dir: a.Dir}
	a.Settings = &server.SettingsKeeper{Env: a.Env, State: section[server.SettingsState](a)}
	a.Templates = &template.Keeper{Env: a.Env, State: section[template.State](a), Nodes: a.Nodes}
	a.TLS = &encryption.Enforcer{
		Env: a.Env, State: section[encryption.State](a), Attributes: a.Attributes, Settings: a.Settings,
	}
	a.Site = &upstream.SiteFollower{Env: a.Env}
	view := server.NewView(a.Env, a.Dir, section[server.State](a), section[replay.State](a))
	a.Server = &server.Server{View: view, Open: a.Open, Claim: a.Claim, Settings: a.Settings, Templates: a.Templates}
	a.Follower = &follower.Follower{
		Launcher: a.Launcher, Dir: a.Dir,
		Env: a.Env, State: section[follower.State](a), Attributes: a.Attributes, Nodes: a.Nodes, Server: view,
		Settings: a.Settings, Templates: a.Templates, TLS: a.TLS,
	}
	a.SelfTest.Unfollowed = a.Follower.Problems
	a.Demoted = &server.DemotedStarter{
		Env: a.Env, State: section[server.DemotedState](a), Server: a.Server,
		AwaitAddressesGone: a.Nodes.AwaitAddressesGone,
	}
	a.Validator = &validate.Validator{Env: a.Env}
	a.Scores = &score.Scorer{Env: a.Env, State: section[score.State](a), Server: view, Nodes: a.Nodes}
	a.Cause = &record.CauseFinder{Env: a.Env, Journal: a.Journal, Launcher: a.Launcher, Dir: a.Dir, Scores: a.Scores}
	a.Records = &record.Recorder{
		Env: a.Env, Disk: a.Disk, Program: a.Program, State: section[record.State](a), Journal: a.Journal,
		Attributes: a.Attributes, Peers: a.Peers, Server: view, Cause: a.Cause,
	}
	a.Subscriptions = &subscription.Corrector{
		Env: a.Env, State: section[subscription.State](a), Launcher: a.Launcher, Dir: a.Dir, Records: a.Records,
	}
	a.wireProtocols()
}

// wireProtocols builds the parts that may depend on the record.
func (a *Parts) wireProtocols() {
	view := a.Server.View
	a.Storage = &judge.StorageChecker{
		Env: a.Env, State: section[judge.StorageState](a), Dir: a.Dir, Status: a.Status, Server: a.Server,
		Scores: a.Scores, Records: a.Records,
	}
	a.Decider = &judge.Decider{Env: a.Env, State: section[judge.State](a), Validator: a.Validator}
	a.Promoter = &promotion.Promoter{Env: a.Env, State: section[promotion.State](a), Server: a.Server}
	a.Slots = &slots.Manager{
		Env: a.Env, State: section[slots.State](a), Server: view, Scores: a.Scores, Attributes: a.Attributes,
		Settings: a.Settings, Templates: a.Templates,
	}
	a.Archive = &archive.Backfiller{
		Env: a.Env, State: section[archive.State](a), Launcher: a.Launcher, Dir: a.Dir, Server: view, Scores: a.Scores,
		Attributes: a.Attributes, Slots: a.Slots, Records: a.Records,
	}
	a.Slots.KeepGaps = a.Archive.KeepGaps
	a.Flaws = &flaws.Publisher{
		Env: a.Env, State: section[flaws.State](a), Nodes: a.Nodes, Records: a.Records, Settings: a.Settings,
	}
	a.KeptRows = &promotion.RowDiscarder{Env: a.Env, Records: a.Records}
	a.Outsiders = &outsider.Fetcher{
		Env: a.Env, State: section[outsider.State](a), Launcher: a.Launcher, Dir: a.Dir, Nodes: a.Nodes,
	}
	a.Consumers = &slots.ConsumerKeeper{
		Env: a.Env, State: section[slots.ConsumersState](a), Nodes: a.Nodes, Settings: a.Settings,
	}
	a.List = &syncrep.Changer{
		Env: a.Env, State: section[syncrep.State](a), Peers: a.Peers, Server: view, Scores: a.Scores,
		Records: a.Records, Nodes: a.Nodes, Attributes: a.Attributes,
	}
	a.Upstream = &upstream.Router{
		Env: a.Env, State: section[upstream.State](a), Peers: a.Peers, Nodes: a.Nodes, Scores: a.Scores,
		Records: a.Records,
	}
	a.wireHosts()
	a.wireElection()
}

// wireElection builds the parts that vote, and the monitors, which use all others.
func (a *Parts) wireElection() {
	view := a.Server.View
	a.Divergence = &diverge.Detector{
		Env: a.Env, State: section[diverge.State](a), Journal: a.Journal, Launcher: a.Launcher, Peers: a.Peers,
		Status: a.Status, Server: view, Scores: a.Scores, Records: a.Records,
	}
	a.Ballots = &ballot.Box{
		Env: a.Env, State: section[ballot.State](a), Journal: a.Journal, Peers: a.Peers, Server: view, Scores: a.Scores,
		Records: a.Records, Archive: a.Archive,
	}
	a.Archive.PresentVotes = a.Ballots.PresentVotes
	a.Receiver = &hold.Holder{
		Env: a.Env, Launcher: a.Launcher, Dir: a.Dir, Server: view, Replay: view.Replay, Records: a.Records,
		Divergence: a.Divergence, Ballots: a.Ballots, Upstream: a.Upstream, Hosts: a.Hosts, Slots: a.Slots,
	}
	a.CatchUp = &vote.CatchUpRunner{
		Env: a.Env, State: section[vote.CatchUpState](a), Server: a.Server, Ballots: a.Ballots, Receiver: a.Receiver,
	}
	a.Voter = &vote.Voter{
		Env: a.Env, State: section[vote.State](a), Journal: a.Journal, Background: &a.Background, Dir: a.Dir,
		Peers: a.Peers, Status: a.Status, Server: view, Scores: a.Scores, Cause: a.Cause, Records: a.Records,
		List: a.List, Ballots: a.Ballots, Receiver: a.Receiver, Nodes: a.Nodes, CatchUp: a.CatchUp,
		Outsiders: a.Outsiders,
	}
	a.Crashes = &crash.Handler{
		Env: a.Env, State: section[crash.State](a), Dir: a.Dir, Claim: a.Claim, Server: a.Server, Scores: a.Scores,
		Records: a.Records, ReadLastMonitor: a.readLastMonitor,
	}
	a.Restarts = &restart.Planner{
		Env: a.Env, State: section[restart.State](a), Launcher: a.Launcher, Status: a.Status, Claim: a.Claim,
		Server: a.Server, Attributes: a.Attributes, List: a.List,
	}
	a.Standby = &standby.Monitor{
		Env: a.Env, State: section[standby.State](a), Peers: a.Peers, Status: a.Status, Server: a.Server,
		Scores: a.Scores, Records: a.Records, Slots: a.Slots, List: a.List, Upstream: a.Upstream,
		Divergence: a.Divergence, Receiver: a.Receiver, Voter: a.Voter, Restarts: a.Restarts,
	}
	a.Leftovers = &leftover.Finder{Env: a.Env, State: section[leftover.State](a), Launcher: a.Launcher}
	a.Primary = &primary.Monitor{
		Env: a.Env, Server: view, Scores: a.Scores, Records: a.Records, List: a.List, Ballots: a.Ballots,
	}
}

// wireHosts builds the parts that keep the hosts in primary_conninfo.
func (a *Parts) wireHosts() {
	a.Addresses = &upstream.AddressKeeper{
		Env: a.Env, State: section[upstream.AddressesState](a), Launcher: a.Launcher, Dir: a.Dir, Nodes: a.Nodes,
	}
	a.Hosts = &upstream.HostKeeper{
		Env: a.Env, State: section[upstream.HostsState](a), Peers: a.Peers, Nodes: a.Nodes, Addresses: a.Addresses,
		Records: a.Records,
	}
	a.SelfTest.KeepsHosts = a.Hosts.CanLead
}
