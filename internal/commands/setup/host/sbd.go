package host

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/sys/systemd"
)

// suitSBD appends the steps that fit a node to its sbd, if it has one. It reports whether they change a unit.
func (h Editor) suitSBD(ctx context.Context) (changed bool, _ error) {
	path := h.corosyncDropIn()
	if h.SBD.Delay == 0 && !h.SBD.SyncUnset && isMissing(path) {
		return false, nil
	}
	if h.SBD.SyncUnset && !h.SBD.HasDisk() && h.AddEdit(h.cleanStopEdit()) {
		h.Next = append(h.Next, "so that sbd recognizes a clean stop of "+h.Node+", restart the cluster there when it "+
			"is not the primary: "+crm.RestartWithSBD)
	}
	sleeps, err := h.Systemctl().Sleeps(ctx, systemd.Corosync, path)
	switch needed := sleeps.Needed(h.SBD.Delay); {
	case err != nil:
		return false, err
	case needed > 0:
		return h.AddEdit(delayEdit(path, needed, h.SBD.Delay)), nil
	case !isMissing(path):
		h.AddRemoval("the delay of Corosync, which is not needed any more", path)
		return true, nil
	}
	return false, nil
}

// cleanStopEdit returns the edit after which Pacemaker tells sbd that it has stopped cleanly, from its next start on.
func (h Editor) cleanStopEdit() plan.Edit {
	const line = crm.SBDSync + "=yes\n"
	return plan.Edit{
		Text: "keep sbd from resetting this node after a clean stop", Path: h.SBD.File, Root: true, Mode: 0o644,
		Shown:  "# at the end of " + h.SBD.File + ":\n" + line,
		Change: func(old string) (string, error) { return conftext.WithLineEnd(old) + line, nil },
	}
}

func (h Editor) corosyncDropIn() string { return filepath.Join(h.Root, systemd.CorosyncDelayFile) }

// delayEdit returns the edit by which Corosync waits as long as sbd. Otherwise a node that boots quickly is a member
// again before its Pacemaker runs, and a failover waits until that has probed the virtual IP. The file's own
// sleep is what the administrator's lack of that delay.
func delayEdit(path string, own, delay time.Duration) plan.Edit {
	const startTimeout = 90 * time.Second // systemd's default
	return plan.FileEdit(fmt.Sprintf("delay Corosync's start by %g s, like that of sbd", delay.Seconds()), path,
		fmt.Sprintf("[Service]\nExecStartPre=%s\nTimeoutStartSec=%g\n", systemd.Delay(own),
			(delay+startTimeout).Seconds()))
}
