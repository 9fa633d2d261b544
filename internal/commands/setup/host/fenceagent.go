package host

import (
	"context"
	"os"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/shell"
)

// fenceAgent is where Pacemaker looks for the fence agent of the lease.
const fenceAgent = "/usr/sbin/" + crm.LeaseAgent

// linkFenceAgent appends the step that makes this program that agent, unless the package has done so. A node without a
// watchdog has no use for it.
func (h Editor) linkFenceAgent() {
	if h.SBD.Timeout == 0 || !isMissing(h.Root+fenceAgent) {
		return
	}
	const program = "../lib/ocf/resource.d/heartbeat/" + crm.AgentType
	h.Add("link the fence agent "+fenceAgent, shell.Line("ln", "-s", program, fenceAgent),
		func(context.Context) error { return os.Symlink(program, h.Root+fenceAgent) })
}
