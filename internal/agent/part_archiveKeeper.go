package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type archiveKeeper struct {
	req      *request
	log      *ocf.Logger
	crm      system.Cluster
	db       system.Postgres
	host     system.Host
	state    section[archiveState]
	launcher *launcher
	dir      *runFiles
	server   *serverControl
	scores   *scoreKeeper
}

func newArchiveKeeper(
	req *request, log *ocf.Logger, crm system.Cluster, db system.Postgres, host system.Host,
	state section[archiveState], launcher *launcher, dir *runFiles, server *serverControl, scores *scoreKeeper,
) *archiveKeeper {
	return &archiveKeeper{
		req: req, log: log, crm: crm, db: db, host: host, state: state, launcher: launcher, dir: dir, server: server,
		scores: scores,
	}
}
