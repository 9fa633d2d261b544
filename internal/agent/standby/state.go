package standby

import (
	"cmp"
	"time"

	"pgsqlms/internal/pg/wal"
)

// State is what the last monitors found. Only Step changes the fields from NotStreaming on.
type State struct {
	// The time of the last switchover to another node, and the nodes that ran an instance then; see endCascade.
	Switched time.Time `json:"switched,omitzero"`
	Peers    []string  `json:"peers,omitempty"`

	// Each count is a number of consecutive monitors.
	NotStreaming   bool `json:"lonely,omitempty"`    // the last monitor did not find the standby streaming
	NoPrimaryCount int  `json:"alone,omitempty"`     // there was no primary
	Undecided      int  `json:"undecided,omitempty"` // the election failed, usually with a timeout
	// there was a primary, and the standby did not stream from it
	NotStreamingCount int     `json:"mute,omitempty"`
	LastReplayLSN     wal.LSN `json:"stood,omitempty"`  // its replay position then
	SameReplayCount   int     `json:"stands,omitempty"` // the replay position was the same
	// the primary had removed its next WAL, and the archive has delivered none; see withArchive
	OutOfWALCount int `json:"outOfWAL,omitempty"`
	LastSegments  int `json:"segments,omitempty"` // ArchiveUse.Segments then
	// no server at the primary's address let the standby in
	PrimaryUnreachableCount int `json:"silent,omitempty"`
	PrimaryAcceptsCount     int `json:"willing,omitempty"` // the primary would have let the standby stream

	// The primary's timeline for which a restart of this instance has been requested, and that for which it has taken
	// place. The request is repeated until then, because Pacemaker forgets a monitor's failure if the next monitor
	// succeeds before the stop is scheduled.
	RestartWanted wal.Timeline `json:"restartWanted,omitempty"`
	Restarted     wal.Timeline `json:"restarted,omitempty"`
}

// KeptByStart returns the part of the state that is still valid after a start, a stop or a promotion.
func (s State) KeptByStart() State { return State{Restarted: cmp.Or(s.RestartWanted, s.Restarted)} }
