package server

import (
	"time"
)

// State is the package's part of the state file.
type State struct {
	// The time of this node's last promotion, and the nodes that voted in it. Voters keep their scores until they have had time
	// to connect.
	Promoted time.Time `json:"promoted,omitzero"`
	Voters   []string  `json:"voters,omitempty"`

	// The replay of a server that accepts no connections yet: its current WAL file and since when it has been at that file; when
	// a monitor first saw the replay, and how many bytes were left then.
	ReplayFile         string    `json:"replays,omitempty"`
	ReplayFileSince    time.Time `json:"moved,omitzero"`
	ReplayFirstSeen    time.Time `json:"began,omitzero"`
	ReplayBytesAtFirst uint64    `json:"leftOnce,omitempty"`

	ReplayEndedPID int `json:"replayEndedOf,omitempty"` // the startup process that was seen at the end of its local WAL

	ReadTo    string `json:"readTo,omitempty"`   // how far the WAL of such a server has been read
	ReadToPID int    `json:"readToOf,omitempty"` // the startup process for which that was done
}

// NotePromotion records that this server has just been promoted, and who has voted.
func (s *Server) NotePromotion() {
	s.state.Update(func(m *State) { m.Promoted, m.Voters = s.host.Now(), s.req.Transition().Voters })
}

// PromotedAt returns when this server was promoted; zero if that is not known.
func (v *View) PromotedAt() time.Time { return v.state.Get().Promoted }

// PromotedBy returns the nodes that voted in this server's promotion.
func (v *View) PromotedBy() []string { return v.state.Get().Voters }
