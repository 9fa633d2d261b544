package agent

import (
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
)

type causeFinder struct {
	req      *request
	log      *ocf.Logger
	crm      system.Cluster
	host     system.Host
	journal  *journal
	launcher *launcher
	dir      *runFiles
	scores   *scoreKeeper
}

func newCauseFinder(
	req *request, log *ocf.Logger, crm system.Cluster, host system.Host, journal *journal, launcher *launcher,
	dir *runFiles, scores *scoreKeeper,
) *causeFinder {
	return &causeFinder{
		req: req, log: log, crm: crm, host: host, journal: journal, launcher: launcher, dir: dir, scores: scores,
	}
}
