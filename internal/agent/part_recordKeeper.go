package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type recordKeeper struct {
	req          *request
	conf         *config
	log          *ocf.Logger
	crm          system.Cluster
	db           system.Postgres
	host         system.Host
	disk         system.RecordFile
	program      string
	state        section[recordState]
	journal      *journal
	peers        *peerView
	server       *serverControl
	cause        *causeFinder
	notStreaming func() bool
}

func newRecordKeeper(
	req *request, conf *config, log *ocf.Logger, crm system.Cluster, db system.Postgres, host system.Host,
	disk system.RecordFile, program string, state section[recordState], journal *journal, peers *peerView,
	server *serverControl, cause *causeFinder, notStreaming func() bool,
) *recordKeeper {
	return &recordKeeper{
		req: req, conf: conf, log: log, crm: crm, db: db, host: host, disk: disk, program: program, state: state,
		journal: journal, peers: peers, server: server, cause: cause, notStreaming: notStreaming,
	}
}
