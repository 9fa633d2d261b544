package server

import (
	"time"
)

// State is what is remembered of the running server.
type State struct {
	// The last promotion on this node, and who voted in it. Voters keep a score until
	// they have had the time to connect.
	Promoted time.Time `json:"promoted,omitzero"`
	Voters   []string  `json:"voters,omitempty"`

	// The replay of a server that accepts no connections yet: its WAL file and since when it is at that file;
	// when a monitor first saw it replay, and how many bytes were left then.
	ReplayFile         string    `json:"replays,omitempty"`
	ReplayFileSince    time.Time `json:"moved,omitzero"`
	ReplayFirstSeen    time.Time `json:"began,omitzero"`
	ReplayBytesAtFirst uint64    `json:"leftOnce,omitempty"`

	ReplayEnd    string `json:"logEnd,omitempty"`   // where the WAL ends that it replays, and
	ReplayEndPID int    `json:"logEndOf,omitempty"` // the startup process that replays it
}

// NotePromotion records that this server has just been promoted, and who has voted.
func (srv *Server) NotePromotion() {
	srv.state.Update(func(m *State) { m.Promoted, m.Voters = srv.host.Now(), srv.req.Transition().Voters })
}

// PromotedAt returns when this server was promoted; zero if that is not known.
func (srv *View) PromotedAt() time.Time { return srv.state.Get().Promoted }

// PromotedBy returns the nodes that voted in this server's promotion.
func (srv *View) PromotedBy() []string { return srv.state.Get().Voters }
