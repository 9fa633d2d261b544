package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type storageWatch struct {
	req     *request
	conf    *config
	log     *ocf.Logger
	db      system.Postgres
	host    system.Host
	state   section[storageState]
	dir     *runFiles
	status  *statusReporter
	server  *serverControl
	scores  *scoreKeeper
	records *recordKeeper
}

func newStorageWatch(
	req *request, conf *config, log *ocf.Logger, db system.Postgres, host system.Host, state section[storageState],
	dir *runFiles, status *statusReporter, server *serverControl, scores *scoreKeeper, records *recordKeeper,
) *storageWatch {
	return &storageWatch{
		req: req, conf: conf, log: log, db: db, host: host, state: state, dir: dir, status: status, server: server,
		scores: scores, records: records,
	}
}
