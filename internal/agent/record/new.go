package record

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/cause"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/journal"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

// Keeper is the only writer of the record on this node.
type Keeper struct {
	req          *action.Request
	conf         *config.Config
	log          *ocf.Logger
	crm          Cluster
	db           Postgres
	host         Host
	disk         system.RecordFile
	program      string
	state        state.Section[State]
	journal      *journal.Journal
	peers        *peers.View
	server       *server.Server
	cause        *cause.Finder
	notStreaming func() bool
}

// New returns the Keeper of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	disk system.RecordFile, program string, state state.Section[State], journal *journal.Journal, peers *peers.View,
	server *server.Server, cause *cause.Finder, notStreaming func() bool,
) *Keeper {
	return &Keeper{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, disk: disk, program: program, state: state,
		journal: journal, peers: peers, server: server, cause: cause, notStreaming: notStreaming,
	}
}
