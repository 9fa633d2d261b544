package hold

import (
	"time"

	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
)

// Marker is the content of the file that exists as long as the WAL receiver is halted.
//
// If the file is lost, a running follower resumes the receiver; without a follower, clients wait longer for the new
// primary. No commit is lost as long as fencing works.
type Marker struct {
	Since     time.Time `json:"given"`              // when the hold began or was last extended; it identifies the hold
	Promoting bool      `json:"ordered,omitempty"`  // the state is Promoting or DivergedPromoting
	Diverged  bool      `json:"diverged,omitempty"` // the state is Diverged or DivergedPromoting
	Renewals  int       `json:"renewed,omitempty"`  // how often it was extended for a long promotion
}

func (m Marker) state() State { return stateOf(m.Promoting, m.Diverged) }

// in returns the marker of the same hold in another state.
func (m Marker) in(s State) Marker {
	m.Promoting, m.Diverged = s.promoting(), s.diverged()
	return m
}

// overdue reports whether the hold is so old that its follower should have ended it.
func (m Marker) overdue(clock system.Clock) bool {
	return !system.Within(clock, m.Since, Timeout+2*withdrawalDelay)
}

// File returns the marker file.
func (h *Holder) File() state.File { return h.Dir.File(".promise") }

// Current returns the marker, and whether there is a hold.
func (h *Holder) Current() (m Marker, exists bool) {
	err := h.File().Read(&m)
	return m, err == nil
}

// Write replaces the marker, and logs a failure. It does not touch the receiver; other packages need it in tests only.
func (h *Holder) Write(m Marker) error {
	err := h.File().Replace(m)
	if err != nil {
		h.Log.Warnf("it cannot be noted for how long the WAL receiver is halted: %v", err)
	}
	return err
}

// read returns the state of the hold, and its marker.
func (h *Holder) read() (State, Marker) {
	m, exists := h.Current()
	if !exists {
		return Streaming, m
	}
	return m.state(), m
}

// State returns the state of the hold.
func (h *Holder) State() State {
	s, _ := h.read()
	return s
}

// isCurrent reports whether the hold of m has been neither ended nor replaced by a later hold.
func (h *Holder) isCurrent(m Marker) bool {
	_, current := h.reread(m)
	return current
}

// HasJustVoted reports whether the follower of a recent vote waits for the new primary, and will compare the histories.
// For these 5 s (FreshFor) a standby's monitor does not ask the primary.
//
// Example: n3 has voted, and its monitor asks the primary at the virtual IP. That address is started after a
// notification, which Pacemaker queues behind the monitor. So the monitor would wait 1.5 s in vain, as it would for a
// dead node, and the clients would wait with it. A monitor before the vote, or after the 5 s, can still cause that
// delay.
func (h *Holder) HasJustVoted() bool {
	m, exists := h.Current()
	followerWaits := exists && !m.Diverged
	neverExtended := m.Renewals == 0 // an extension renews Since
	return followerWaits && neverExtended && system.Within(h.Host, m.Since, FreshFor)
}

// StaysHalted reports whether the WAL receiver is halted until a comparison with the primary. PostgreSQL may show the
// receiver as streaming all the while.
func (h *Holder) StaysHalted() bool { return h.State().diverged() }
