package agent

import "pgsqlms/internal/agent/system"

type runFiles struct {
	req    *request
	host   system.Host
	runDir string
}

func newRunFiles(req *request, host system.Host, runDir string) *runFiles {
	return &runFiles{req: req, host: host, runDir: runDir}
}
