package server

import "time"

// State is the package's part of the state file.
type State struct {
	// The time of this node's last promotion, and the nodes that voted in it. Voters keep their scores until they have
	// had time to connect.
	Promoted time.Time `json:"promoted,omitzero"`
	Voters   []string  `json:"voters,omitempty"`
}

// NotePromotion records that this server has just been promoted, and who has voted.
func (s *Server) NotePromotion() {
	s.state.Update(func(m *State) { m.Promoted, m.Voters = s.Host.Now(), s.Req.Transition().Voters })
}

// PromotedAt returns when this server was promoted; zero if that is not known.
func (v *View) PromotedAt() time.Time { return v.state.Get().Promoted }

// PromotedBy returns the nodes that voted in this server's promotion.
func (v *View) PromotedBy() []string { return v.state.Get().Voters }
