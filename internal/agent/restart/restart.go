package restart

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/nodestatus"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/syncrep"
	"pgsqlms/internal/sys/background"
)

// Planner publishes what a restart would change, and restarts a primary in place on request.
type Planner struct {
	action.Env
	State      state.Section[State]
	Attributes *attribute.Publisher
	Launcher   *background.Launcher
	Status     *nodestatus.Reporter
	Claim      *claim.Claim
	Server     *server.Server
	List       *syncrep.Changer
}

// State is what the monitors know of the next start.
type State struct {
	NextStartChecked time.Time `json:"nextStartLooked,omitzero"` // when a monitor last checked the next start
	NextProgram      string    `json:"nextProgram,omitempty"`    // the installed binary whose version is published
}
