package diverge

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/background"
)

// Detector compares this node's WAL with the primary's and with the record.
type Detector struct {
	action.Env
	State    state.Section[State]
	Journal  *action.Journal
	Launcher *background.Launcher
	Peers    *peers.View
	Status   *nodestatus.Reporter
	Server   *server.View
	Scores   *score.Scorer
	Records  *record.Recorder
}

// State is the time of the last repair, and what is known of a primary's first checkpoint.
type State struct {
	RepairBegun time.Time `json:"repairBegun,omitzero"` // when RepairLost last started a repair

	// The timeline on which a checkpoint is complete or requested, and when the check for it last failed; see
	// HastenCheckpoint.
	CheckpointedOn     wal.Timeline `json:"checkpointedOn,omitempty"`
	CheckpointFailedAt time.Time    `json:"checkpointLooked,omitzero"`
}
