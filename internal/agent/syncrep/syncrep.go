package syncrep

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

const ListSetting = "synchronous_standby_names"

// With the parameter sync the agent keeps synchronous_standby_names. The primary's monitor does it, and the
// notification after somebody was stopped. What an election must know comes first: the record says by which rules
// commits may be acknowledged before the setting is changed, on every node that could go by it. See election's Keep.
const (
	// nearlyAll is how many bytes a standby may still have to flush when commits begin to wait for it.
	nearlyAll = 16 << 20

	// stoppedWait is how long a standby must be stopped for a monitor to leave it out: most are started again.
	// The notification after a stop knows whether that is so.
	stoppedWait = 3 * time.Second

	// listEvery is the pause between two looks at the standbys when PostgreSQL knows of no change, and
	// changedEvery when it does: one that lost its power may pass for connected.
	listEvery    = 15 * time.Second
	changedEvery = 2 * time.Second

	// fixedFor is how long the setting is left alone once start_opts was found to fix it. Only a restart changes that.
	fixedFor = 10 * time.Minute

	// olderAgentWait is how long a standby may stream without the attribute keeps-list before the primary warns about it.
	olderAgentWait = 30 * time.Second

	// confirmationWait is how long the primary waits for confirmations before it warns, and the time between two warnings.
	confirmationWait = 30 * time.Second
)

// Keeper changes the list of synchronous standbys in an order that loses no commit.
type Keeper struct {
	req     *action.Request
	conf    *config.Config
	log     *ocf.Logger
	crm     Cluster
	db      Postgres
	host    Host
	state   state.Section[State]
	peers   *peers.View
	server  *server.Server
	scores  *score.Keeper
	records *record.Keeper
}

// New returns the Keeper of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], peers *peers.View, server *server.Server, scores *score.Keeper, records *record.Keeper,
) *Keeper {
	return &Keeper{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, peers: peers, server: server,
		scores: scores, records: records,
	}
}
