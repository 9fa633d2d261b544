package vote

import (
	"sync"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/cause"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/journal"
	"pgsqlms/internal/agent/nodes"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/outsider"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/agent/vote/catchup"
	"pgsqlms/internal/agent/vote/hold"
	"pgsqlms/internal/ocf"
)

// Voter takes part in elections for this node.
type Voter struct {
	req        *action.Request
	conf       *config.Config
	log        *ocf.Logger
	crm        Cluster
	db         Postgres
	host       Host
	state      state.Section[State]
	journal    *journal.Journal
	background *sync.WaitGroup
	dir        *state.Dir
	peers      *peers.View
	status     *nodestatus.Reporter
	server     *server.View
	scores     *score.Keeper
	cause      *cause.Finder
	records    *record.Keeper
	list       *syncrep.Keeper
	ballots    *ballot.Box
	receiver   *hold.Holder
	outsiders  *outsider.Fetcher
	nodes      *nodes.Reader
	catchUp    *catchup.Runner

	abandoned bool // this action has left the role to the old primary; see abandonPromotion
}

// New returns the Voter of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], journal *journal.Journal, background *sync.WaitGroup, dir *state.Dir, peers *peers.View,
	status *nodestatus.Reporter, server *server.View, scores *score.Keeper, cause *cause.Finder, records *record.Keeper,
	list *syncrep.Keeper, ballots *ballot.Box, receiver *hold.Holder, nodes *nodes.Reader, catchUp *catchup.Runner,
	outsiders *outsider.Fetcher,
) *Voter {
	return &Voter{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, journal: journal,
		background: background, dir: dir, peers: peers, status: status, server: server, scores: scores, cause: cause,
		records: records, list: list, ballots: ballots, receiver: receiver, nodes: nodes, catchUp: catchUp, outsiders: outsiders,
	}
}

// State is this package's part of the state file.
type State struct {
	WasPrimary bool      `json:"wasPrimary,omitempty"` // the instance was a primary before its start
	YieldedAt  time.Time `json:"yielded,omitzero"`     // when this node gave up its role after a crash
}
