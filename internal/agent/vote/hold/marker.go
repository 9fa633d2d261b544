package hold

import (
	"time"

	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
)

// Marker is kept in a file of its own, next to the state file, as long as the WAL receiver is halted.
// If the file is lost, clients wait longer for the new primary, and no commit is lost.
type Marker struct {
	Since     time.Time `json:"given"`
	Promoting bool      `json:"ordered,omitempty"`  // this node was told to promote
	Diverged  bool      `json:"diverged,omitempty"` // there is a new primary, which this node cannot follow
	Renewals  int       `json:"renewed,omitempty"`  // how often, for a promotion that takes long
}

// overdue tells whether the promise is older than any may become: the process that should have ended it has not done so.
func (p Marker) overdue(clock system.Clock) bool {
	return !system.Within(clock, p.Since, Timeout+2*withdrawalDelay)
}

func (h *Holder) File() state.File { return h.dir.File(".promise") }

// Current is the promise that this node is bound by, if it is.
func (h *Holder) Current() (p Marker, bound bool) {
	err := h.File().Read(&p)
	return p, err == nil
}

func (h *Holder) Write(p Marker) error {
	err := h.File().Replace(p)
	if err != nil {
		h.log.Warnf("it cannot be noted for how long the WAL receiver is halted: %v", err)
	}
	return err
}

// isCurrent says whether this node is still bound by the given promise, and not by a later one.
func (h *Holder) isCurrent(given Marker) bool {
	p, bound := h.Current()
	return bound && p.Since.Equal(given.Since)
}

// HasJustVoted says that the process of a vote waits for the new primary, and will compare the logs. A monitor that asked, too,
// would wait for the virtual IP, whose start waits for a notification, which waits for that monitor.
func (h *Holder) HasJustVoted() bool {
	p, bound := h.Current()
	return bound && !p.Diverged && p.Renewals == 0 && system.Within(h.host, p.Since, FreshFor)
}

// StaysHalted says that the WAL receiver waits for a comparison with the primary's log. To PostgreSQL it may stream all the while.
func (h *Holder) StaysHalted() bool {
	p, bound := h.Current()
	return bound && p.Diverged
}
