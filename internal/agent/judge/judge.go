package judge

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/validate"
)

// Decider gathers the facts for decide, and counts the monitors without an answer.
type Decider struct {
	action.Env
	State     state.Section[State]
	Validator *validate.Validator
}

// State counts consecutive monitors.
type State struct {
	Misses  int `json:"misses,omitempty"`  // that PostgreSQL did not answer
	Refused int `json:"refused,omitempty"` // that it refused for a transient reason
}

// Decide returns the monitor's result for an observation, and counts a missed answer. A monitor calls it once.
func (dc *Decider) Decide(o Observation) Verdict {
	if o.missed() {
		o.misses, o.missLimit = dc.countMiss(), timing.Hangs.MonitorsAt(dc.Req.UnansweredInterval())
	}
	return decide(o)
}

// NoteAnswer resets the counts after PostgreSQL has answered. A count in the attribute expires by itself, see
// previousMisses.
func (dc *Decider) NoteAnswer() {
	dc.State.Update(func(m *State) { m.Misses, m.Refused = 0, 0 })
}
