package diagnosis

import (
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// Node is one row of the status table.
type Node struct {
	Name  string `json:"node"`
	Here  bool   `json:"here"`
	Role  Role   `json:"role"`
	Sync  string `json:"sync_state,omitempty"` // for a standby, as in pg_stat_replication
	State State  `json:"state"`

	Timeline      wal.Timeline `json:"timeline,omitempty"`
	LSN           string       `json:"lsn,omitempty"`
	End           wal.LSN      `json:"-"`               // the same as a number
	LagBytes      *uint64      `json:"lag_bytes"`       // WAL that the primary has and this node has not flushed
	ToReplayBytes *uint64      `json:"to_replay_bytes"` // WAL that was received but not replayed yet
	BehindSeconds *float64     `json:"behind_seconds"`  // replay lag: the age of the data that a reader sees here
	Upstream      string       `json:"upstream,omitempty"`
	Score         *int         `json:"promotion_score"`
	ScoreKnown    bool         `json:"promotion_score_known"` // false if it is unknown whether the node has a score
	// the settings that wait for a restart; null if not known
	PendingRestart []string `json:"pending_restart"`
	// time since the node last archived a WAL file; null if it does not archive, or has not archived a file yet
	ArchivedSeconds *float64 `json:"archived_seconds"`
	Asked           bool     `json:"asked"` // the instance itself has answered
	// a delayed standby that streams only when it has replayed the WAL that it holds
	AwaitsDelay bool `json:"awaits_delay"`

	Description Description `json:"description"` // what the node is for

	member      crm.Node             // zero without Pacemaker
	instance    crm.Instance         // likewise
	runs        bool                 // according to Pacemaker; instance has the role
	present     bool                 // the node is in the cluster, as far as is known
	status      string               // the status that its agent publishes
	report      *query.Report        // the instance's own report; nil if none
	replication *query.StandbyReport // its row in its upstream's pg_stat_replication; nil if none

	wantedUpstream string // see Diagnosis.wantedUpstream
}

// IsDiverged reports whether the node has WAL that the primary lacks.
func (v *Node) IsDiverged() bool { return v.State == stateDiverged }

// Role is the instance's role according to PostgreSQL, or to Pacemaker if PostgreSQL did not answer.
type Role string

const (
	RolePrimary Role = "primary"
	RoleStandby Role = "standby"
	RoleNone    Role = "" // it does not run, or its role is unknown
)

// State describes the instance in a word or two.
type State string

const (
	StateRunning        State = "running"         // a primary
	StateStreaming      State = "streaming"       //
	stateStartup        State = "startup"         // connected, and has not requested WAL yet
	StateCatchingUp     State = "catching up"     //
	StateNotStreaming   State = "not streaming"   //
	StateFollowsAnother State = "follows another" // streams from a server outside the cluster
	stateDiverged       State = "diverged"        //
	StateStarting       State = "starting"        //
	StateStopped        State = "stopped"         //
	StateCrashed        State = "crashed"         // it does not run, and was not shut down
	StateSilent         State = "no answer"       // it runs, and did not answer
	StateOffline        State = "node offline"    //
	StateUnclean        State = "node lost"       // and not fenced yet
	StateJoining        State = "node joining"    //
	StateUnknown        State = "unknown"         //
)
