package archive

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/background"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/ocf"
)

// Keeper publishes how far the archive reaches, and has a new primary archive what the last one had not.
type Keeper struct {
	req      *action.Request
	log      *ocf.Logger
	crm      Cluster
	db       Postgres
	host     Host
	state    state.Section[State]
	launcher *background.Launcher
	dir      *state.Dir
	server   *server.Server
	scores   *score.Keeper
}

// New returns the Keeper of one action.
func New(
	req *action.Request, log *ocf.Logger, crm Cluster, db Postgres, host Host,
	state state.Section[State], launcher *background.Launcher, dir *state.Dir, server *server.Server, scores *score.Keeper,
) *Keeper {
	return &Keeper{
		req: req, log: log, crm: crm, db: db, host: host, state: state, launcher: launcher, dir: dir, server: server,
		scores: scores,
	}
}
