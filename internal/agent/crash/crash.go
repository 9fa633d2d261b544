package crash

import (
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/config"
	"pgsqlms/internal/agent/crash/claim"
	"pgsqlms/internal/agent/record"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// requestTimeout bounds a request to Pacemaker for which no action waits.
const requestTimeout = 10 * time.Second

// Handler watches the postmaster, and chooses and carries out the recovery from a crash.
type Handler struct {
	req             *action.Request
	conf            *config.Config
	log             *ocf.Logger
	crm             Cluster
	db              Postgres
	host            Host
	state           state.Section[State]
	dir             *state.Dir
	claim           *claim.Claim
	server          *server.Server
	scores          *score.Keeper
	records         *record.Keeper
	readLastMonitor func() LastMonitor
}

// New returns the Handler of one action.
func New(
	req *action.Request, conf *config.Config, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], dir *state.Dir, claim *claim.Claim, server *server.Server, scores *score.Keeper,
	records *record.Keeper, readLastMonitor func() LastMonitor,
) *Handler {
	return &Handler{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, state: state, dir: dir, claim: claim, server: server,
		scores: scores, records: records, readLastMonitor: readLastMonitor,
	}
}
