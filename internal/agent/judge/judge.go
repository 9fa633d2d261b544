package judge

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/validate"
	"pgsqlms/internal/ocf"
)

// Judge gathers the facts for decide, and counts the monitors without an answer.
type Judge struct {
	req       *action.Request
	conf      *config.Config
	log       *ocf.Logger
	crm       Cluster
	db        Postgres
	state     state.Section[State]
	validator *validate.Validator
}

// New returns the Judge of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, state state.Section[State],
	validator *validate.Validator,
) *Judge {
	return &Judge{
		req: req, conf: conf, log: log, crm: crm, db: db, state: state, validator: validator,
	}
}

// State counts consecutive monitors.
type State struct {
	Misses  int `json:"misses,omitempty"`  // that PostgreSQL did not answer
	Refused int `json:"refused,omitempty"` // that it refused for a transient reason
}

// Decide returns the monitor's result for an observation, and counts a missed answer. A monitor calls it once.
func (j *Judge) Decide(o Observation) Verdict {
	if o.missed() {
		o.misses, o.missLimit = j.countMiss(), timing.Hangs.MonitorsAt(j.req.UnansweredInterval())
	}
	return decide(o)
}

// NoteAnswer resets the counts after PostgreSQL has answered. A count in the attribute expires by itself, see previousMisses.
func (j *Judge) NoteAnswer() {
	j.state.Update(func(m *State) { m.Misses, m.Refused = 0, 0 })
}
