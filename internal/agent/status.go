package agent

import (
	"context"
	"io"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/pacemaker"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/resource/nodereport"
	"pgsqlms/metadata"
)

// StatusWriter returns the function by which a repair on this machine has the agent write the node's status. The agent
// is the only writer of that attribute, so that it always knows which text it has to clear.
func StatusWriter(environ []string) nodereport.StatusWriter {
	return StatusWriterOn(system.Local(environ), environ)
}

// StatusWriterOn is StatusWriter on the given system, which may be a simulated one.
func StatusWriterOn(sys system.System, environ []string) nodereport.StatusWriter {
	return func(ctx context.Context, node, resource string, status nodereport.Status) error {
		log := ocf.NewLogger(metadata.Name, resource, nil, io.Discard, false)
		defer log.Close()
		req := action.New(ocf.Request{Instance: resource}, sys.Cluster)
		env := action.Env{Req: req, Log: log, CRM: pacemaker.NewClient(sys.Cluster, &req.Request), Host: sys.Host}
		return assembly.StatusReporter(env, runDir(environ)).ShowOfRepair(ctx, node, status)
	}
}
