package ballot

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/journal"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// Box is the votes of all nodes.
type Box struct {
	req     *action.Request
	conf    *config.Config
	log     *ocf.Logger
	crm     Cluster
	db      Postgres
	host    Host
	state   state.Section[State]
	journal *journal.Journal
	peers   *peers.View
	server  *server.Server
	scores  *score.Keeper
	records *record.Keeper
	archive *archive.Keeper
}

// New returns the Box of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], journal *journal.Journal, peers *peers.View, server *server.Server, scores *score.Keeper,
	records *record.Keeper, archive *archive.Keeper,
) *Box {
	return &Box{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, journal: journal, peers: peers,
		server: server, scores: scores, records: records, archive: archive,
	}
}

// State is what is remembered of the votes that this node has published or readErr for.
type State struct {
	Voted bool `json:"voted,omitempty"` // this node's vote of its own accord may still be published

	LSNRequestedAt      time.Time     `json:"summoned,omitzero"`      // when it readErr stopped standbys where their WAL ends
	LSNRequestValidFor  time.Duration `json:"summoned_for,omitempty"` // how long their answers count
	OfflineLSNPublished bool          `json:"testified,omitempty"`    // it is such a standby, and has answered

	// The votes of the last promotion are still to be taken back.
	CleanupDue        bool      `json:"published,omitempty"`
	CleanupTimedOutAt time.Time `json:"cutShort,omitzero"` // when a monitor had too little time for that
}

// The private node attributes of an election. Those that PAF has too keep its name and form, as both agents run in one cluster
// during a migration.
const (
	attrVote       = "lsn_location" // PAF's: <timeline>#<lsn in decimal>
	attrBallot     = "ballot"       // what a vote says of its node's timelines; election.Vote's Ballot
	attrShutdown   = "shutdown_lsn" // where the WAL of a demoted primary ended, same form
	attrLSNRequest = "summons"      // an election wants to know where the WAL of this stopped instance ends; see witness.go
	attrOfflineLSN = "witness"      // the answer
)
