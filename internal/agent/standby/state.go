package standby

import (
	"time"

	"pgsqlms/internal/wal"
)

// State is what the last monitors found of a standby.
type State struct {
	// The last switchover to another node, and the nodes that ran an instance then; see cutCascade.
	Switched time.Time `json:"switched,omitzero"`
	Peers    []string  `json:"peers,omitempty"`

	// Of a standby that does not stream. Each count is of monitors in a row.
	NotStreaming            bool    `json:"lonely,omitempty"`    // the last monitor did not find it streaming
	NoPrimaryCount          int     `json:"alone,omitempty"`     // there was no primary
	Undecided               int     `json:"undecided,omitempty"` // the cluster did not answer in time whom to promote
	NotStreamingCount       int     `json:"mute,omitempty"`      // there was a primary, and it did not stream from it
	LastReplayLSN           wal.LSN `json:"stood,omitempty"`     // how far it had replayed then
	SameReplayCount         int     `json:"stands,omitempty"`    // it had replayed no further than that
	PrimaryUnreachableCount int     `json:"silent,omitempty"`    // nobody answered at the primary's address
	PrimaryAcceptsCount     int     `json:"willing,omitempty"`   // the primary would have let it stream

	// The primary's timeline for which this instance was to be started again; see
	// restartHelps.
	Restarted wal.Timeline `json:"restarted,omitempty"`
}

func (m State) KeptByStart() State { return State{Restarted: m.Restarted} }
