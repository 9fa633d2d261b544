package record

import (
	"errors"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/cause"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/journal"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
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

// KeepsList says whether the setting is the agent's. A wrong value of the parameter changes nothing: replication that the record
// calls asynchronous stays so, and any other keeps all its safeguards, with the list as it is (mayChangeList).
func (rec *Keeper) KeepsList() bool {
	if rec.conf.SyncUnknown() {
		record := rec.Stored().Record
		return record == nil || record.Synchronous()
	}
	return rec.conf.Sync != ""
}

// TermByClock is later than any that votes have begun, and than one which was taken from the clock a minute ago.
func (rec *Keeper) TermByClock() election.Term {
	return election.Term(rec.host.Now().Unix() / 60)
}

// ErrSuperseded keeps a replaced primary from writing the record.
var ErrSuperseded = errors.New("the cluster's record names a later primary")
