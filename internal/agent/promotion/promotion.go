package promotion

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/wal"
)

// Promoter carries out a promotion on this node's instance.
type Promoter struct {
	req    *action.Request
	conf   *config.Config
	log    *ocf.Logger
	db     Postgres
	host   Host
	state  state.Section[State]
	server *server.Server
}

// New returns the Promoter of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, db Postgres, host Host, state state.Section[State],
	server *server.Server,
) *Promoter {
	return &Promoter{req: req, conf: conf, log: log, db: db, host: host, state: state, server: server}
}

// State is what is remembered of a promotion that still needs attention.
type State struct {
	// This primary may still write to the WAL segment in which it has left another node's WAL; see switchSegment.
	AtFork bool `json:"atFork,omitempty"`
	AtHalf bool `json:"atHalf,omitempty"` // and the other standbys may wait for the next one

	// What PostgreSQL was doing for a promotion that goes on after its action, and since when;
	// see stillPromoting.
	Promoting      string       `json:"promoting,omitempty"`
	PromotingSince time.Time    `json:"progressed,omitzero"`
	PromotingFrom  wal.Timeline `json:"promotingFrom,omitempty"`
}

func (s State) KeptByPromotion() State { return State{AtHalf: s.AtHalf} }
