package crash

import (
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/pg/wal"
)

// LastMonitor is what the primary's last monitor left in the state file. The watcher outlives many monitors, so it
// reads this after the crash.
type LastMonitor struct {
	Parameters State
	Scores     score.State
	Record     string
	FlushedLSN wal.LSN // see record.State
}

// State holds the current values of the parameters that the watcher needs. Its own environment has those from when it
// was started.
type State struct {
	AfterCrash string `json:"afterCrash,omitempty"`
	StartsWith string `json:"startsWith,omitempty"`
}

// NoteParameters saves the current parameters for the watcher.
func (h *Handler) NoteParameters() {
	h.State.Update(func(m *State) { m.AfterCrash, m.StartsWith = h.Conf.AfterCrash, h.startsWith() })
}

// startsWith returns the parameters that affect the start of a server and can be changed while it runs.
func (h *Handler) startsWith() string { return h.Conf.BinDir + " " + h.Conf.StartOpts }
