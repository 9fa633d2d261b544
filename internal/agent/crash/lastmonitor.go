package crash

import (
	"pgsqlms/internal/agent/score"
)

// LastMonitor is what the primary's last monitor has left in the state file. The watcher outlives many, and reads it anew.
type LastMonitor struct {
	Parameters State
	Scores     score.State
	Record     string
}

// State has the parameter after_crash and those of startsWith, for the watcher, which may be older than their present values.
type State struct {
	AfterCrash string `json:"afterCrash,omitempty"`
	StartsWith string `json:"startsWith,omitempty"`
}

// NoteParameters leaves their present values for the watcher.
func (cr *Handler) NoteParameters() {
	cr.state.Update(func(m *State) { m.AfterCrash, m.StartsWith = cr.conf.AfterCrash, cr.startsWith() })
}

// startsWith are the parameters that a server is started with, of those that can be changed while it runs.
func (cr *Handler) startsWith() string { return cr.conf.BinDir + " " + cr.conf.StartOpts }
