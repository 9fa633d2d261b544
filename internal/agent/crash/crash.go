package crash

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
)

// requestTimeout bounds a request to Pacemaker for which no action waits.
const requestTimeout = 10 * time.Second

// Handler watches the postmaster, and chooses and carries out the recovery from a crash.
type Handler struct {
	action.Env
	State           state.Section[State]
	Dir             *state.Dir
	Claim           *claim.Claim
	Server          *server.Server
	Scores          *score.Scorer
	Records         *record.Recorder
	ReadLastMonitor func() LastMonitor
}
