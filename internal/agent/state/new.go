package state

import (
	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
)

// Dir is the run-time directory, for one resource.
type Dir struct {
	req    *action.Request
	host   system.Files
	runDir string
}

// NewDir returns the Dir of one action.
func NewDir(req *action.Request, host system.Files, runDir string) *Dir {
	return &Dir{req: req, host: host, runDir: runDir}
}
