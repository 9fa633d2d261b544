package judge

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/server"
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
	server    *server.Server
	validator *validate.Validator
}

// New returns the Judge of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, state state.Section[State],
	server *server.Server, validator *validate.Validator,
) *Judge {
	return &Judge{
		req: req, conf: conf, log: log, crm: crm, db: db, state: state, server: server, validator: validator,
	}
}

// State counts monitors in a row that PostgreSQL did not answer, and those that it refused for the time being.
type State struct {
	Misses  int `json:"misses,omitempty"`
	Refused int `json:"refused,omitempty"`
}

// Decide returns the monitor's result for an observation, and counts a missed answer. A monitor calls it once.
func (jd *Judge) Decide(s Observation) Verdict {
	if s.missed() {
		s.misses, s.missLimit = jd.CountMiss(), timing.Hangs.MonitorsAt(jd.req.UnansweredInterval())
	}
	return decide(s)
}

// NoteAnswer forgets the monitors that had no answer. A count in an attribute ends by itself, see countedBefore.
func (jd *Judge) NoteAnswer() {
	jd.state.Update(func(m *State) { m.Misses, m.Refused = 0, 0 })
	jd.server.Replay.Forget()
}
