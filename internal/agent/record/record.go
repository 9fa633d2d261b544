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

// Keeper reads the record, and is its only writer on this node.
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
	server       *server.View
	cause        *cause.Finder
	notStreaming func() bool

	knownAtVote    map[string]election.Knowledge
	attributesLost bool
}

// New returns the Keeper of one action. notStreaming reports whether the last monitor found a standby that does not stream.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	disk system.RecordFile, program string, state state.Section[State], journal *journal.Journal, peers *peers.View,
	server *server.View, cause *cause.Finder, notStreaming func() bool,
) *Keeper {
	return &Keeper{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, disk: disk, program: program, state: state,
		journal: journal, peers: peers, server: server, cause: cause, notStreaming: notStreaming,
	}
}

// KeepsList reports whether the agent manages synchronous_standby_names. An invalid value of the parameter sync changes nothing:
// replication that the record shows as asynchronous stays so, and any other keeps its safeguards and its current list.
func (rk *Keeper) KeepsList() bool {
	if rk.conf.SyncUnknown() {
		record := rk.Stored().Record
		return record == nil || record.Synchronous()
	}
	return rk.conf.Sync != ""
}

// Program returns this agent's version.
func (rk *Keeper) Program() string { return rk.program }

// TermByClock returns a term derived from the clock. It is later than any term begun by votes, and than one derived a second ago.
func (rk *Keeper) TermByClock() election.Term { return election.Term(rk.host.Now().Unix()) }

// ErrSuperseded is the reason why a primary that has been replaced does not write the record.
var ErrSuperseded = errors.New("the cluster's record names a later primary")
