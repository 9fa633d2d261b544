package vote

import (
	"sync"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/outsider"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/agent/vote/hold"
)

// Voter takes part in elections for this node.
type Voter struct {
	action.Env
	State      state.Section[State]
	Journal    *action.Journal
	Background *sync.WaitGroup
	Dir        *state.Dir
	Peers      *peers.View
	Status     *nodestatus.Reporter
	Server     *server.View
	Scores     *score.Scorer
	Cause      *record.CauseFinder
	Records    *record.Recorder
	List       *syncrep.Changer
	Ballots    *ballot.Box
	Receiver   *hold.Holder
	Outsiders  *outsider.Fetcher
	Nodes      *peers.TopologyReader
	CatchUp    *CatchUpRunner

	abandoned bool // this action has left the role to the old primary; see abandonPromotion
}

// State is this package's part of the state file.
type State struct {
	WasPrimary bool      `json:"wasPrimary,omitempty"` // the instance was a primary before its start
	YieldedAt  time.Time `json:"yielded,omitzero"`     // when this node gave up its role after a crash
	Permitted  bool      `json:"permitted,omitempty"`  // this node has nominated itself by a permit
}
