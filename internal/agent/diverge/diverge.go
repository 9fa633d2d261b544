package diverge

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/journal"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/background"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/wal"
)

// Judge compares this node's WAL with the primary's and with the record.
type Judge struct {
	req      *action.Request
	conf     *config.Config
	log      *ocf.Logger
	crm      Cluster
	db       Postgres
	host     Host
	state    state.Section[State]
	journal  *journal.Journal
	launcher *background.Launcher
	peers    *peers.View
	status   *nodestatus.Reporter
	server   *server.View
	scores   *score.Keeper
	records  *record.Keeper
}

// New returns the Judge of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], journal *journal.Journal, launcher *background.Launcher, peers *peers.View, status *nodestatus.Reporter,
	server *server.View, scores *score.Keeper, records *record.Keeper,
) *Judge {
	return &Judge{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, journal: journal, launcher: launcher,
		peers: peers, status: status, server: server, scores: scores, records: records,
	}
}

// State is the time of the last repair, and what is known of a primary's first checkpoint.
type State struct {
	RepairBegun time.Time `json:"repairBegun,omitzero"` // when a process was last started to repair a lost standby

	// The timeline on which a checkpoint is complete or requested, and when a monitor last looked; see HastenCheckpoint.
	CheckpointedOn     wal.Timeline `json:"checkpointedOn,omitempty"`
	CheckpointLookedAt time.Time    `json:"checkpointLooked,omitzero"`
}
