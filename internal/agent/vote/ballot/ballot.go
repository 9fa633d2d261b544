package ballot

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/archive"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
)

// Box publishes this node's votes, and reads the votes of all nodes.
type Box struct {
	action.Env
	State   state.Section[State]
	Journal *action.Journal
	Peers   *peers.View
	Server  *server.View
	Scores  *score.Scorer
	Records *record.Recorder
	Archive *archive.Backfiller
}

// State is this package's part of the state file.
type State struct {
	Voted bool `json:"voted,omitempty"` // an unprompted vote of this node may still be published

	LSNRequestedAt      time.Time     `json:"summoned,omitzero"`      // when this node made its LSN request
	LSNRequestValidFor  time.Duration `json:"summoned_for,omitempty"` // how long the answers count
	LSNRequestSentAt    time.Time     `json:"summonsSent,omitzero"`   // when it was last sent or repeated
	OfflineLSNPublished bool          `json:"testified,omitempty"`    // this node has published an offline vote

	// The votes of the last promotion are still to be deleted.
	CleanupDue        bool      `json:"published,omitempty"`
	CleanupTimedOutAt time.Time `json:"cutShort,omitzero"` // when a monitor ran out of time for that

	// The clone whose promoted role BanPromotion keeps from this node.
	BannedClone string `json:"steppedBack,omitempty"`
}

// KeptByStart returns what still holds after the instance was stopped, started or promoted.
func (s State) KeptByStart() State { return State{BannedClone: s.BannedClone} }

// The private node attributes of an election. lsn_location keeps PAF's name and format, since both agents run in one
// cluster during a migration.
//
// The facts of a node stay in separate attributes, although attrd answers only one name for each query. PAF needs
// lsn_location, so a common attribute would be one more to write.
const (
	attrVote       = "lsn_location" // PAF's: <timeline>#<lsn in decimal>
	attrBallot     = "ballot"       // the rest of the vote: election.Vote.Ballot
	attrShutdown   = "shutdown_lsn" // where a demoted primary's WAL ended, in the format of lsn_location
	attrLSNRequest = "summons"      // a request for the LSN of this stopped instance; see offline.go
	attrOfflineLSN = "witness"      // the answer
)
