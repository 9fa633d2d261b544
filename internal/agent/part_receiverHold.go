package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type receiverHold struct {
	req        *request
	log        *ocf.Logger
	crm        system.Cluster
	db         system.Postgres
	host       system.Host
	launcher   *launcher
	dir        *runFiles
	server     *serverControl
	records    *recordKeeper
	divergence *divergenceJudge
	ballots    *ballotBox
}

func newReceiverHold(
	req *request, log *ocf.Logger, crm system.Cluster, db system.Postgres, host system.Host, launcher *launcher,
	dir *runFiles, server *serverControl, records *recordKeeper, divergence *divergenceJudge, ballots *ballotBox,
) *receiverHold {
	return &receiverHold{
		req: req, log: log, crm: crm, db: db, host: host, launcher: launcher, dir: dir, server: server, records: records,
		divergence: divergence, ballots: ballots,
	}
}
