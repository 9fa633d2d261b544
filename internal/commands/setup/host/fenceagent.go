package host

import (
	"context"
	"os"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/shell"
)

// linkFenceAgent appends the step that makes this program the fence agent of the lease, unless the package has done
// so. A node without a watchdog has no use for it.
func (h Editor) linkFenceAgent() {
	if h.SBD.Timeout == 0 || !isMissing(h.Root+crm.LeaseAgentPath) {
		return
	}
	const program = "../lib/ocf/resource.d/heartbeat/" + crm.AgentType
	h.Add("link the fence agent "+crm.LeaseAgentPath, shell.Line("ln", "-s", program, crm.LeaseAgentPath),
		func(context.Context) error { return os.Symlink(program, h.Root+crm.LeaseAgentPath) })
}
