package diagnosis

import (
	"slices"

	"pgsqlms/internal/text/console"
)

// ofRestore are the conditions that a restore causes on its node. Their usual remedies would have Pacemaker act on the
// instance, or end its recovery.
var ofRestore = append([]Code{
	"silent-here", "unknown-to-pacemaker", "primary-by-hand", "replay-paused", "nobody-to-stream-from",
	"setting-not-applied",
},
	instanceDown...)

// restore lists the nodes on which an administrator is seen to work on the data of a disabled resource, as in a restore
// or an upgrade.
type restore []string

// findRestore looks for a server that Pacemaker has not started, and on this node for a backup that awaits its
// recovery.
func findRestore(d *Diagnosis) (nodes restore) {
	if !d.Live() || !d.ToldToStop() {
		return nil
	}
	hasBackup, err := d.HasBackup.Get()
	for _, v := range d.Nodes {
		if !v.runs && !v.instance.UnderWay() &&
			(v.report != nil || v.Here && (err == nil && hasBackup || d.Processes.Running())) {
			nodes = append(nodes, v.Name)
		}
	}
	return nodes
}

func (r restore) isOn(node string) bool { return slices.Contains(r, node) }

const adoptDeletes = "pgsqlms adopt on the node with the right data, which deletes the data of all others unless " +
	"--keep names them"

// toDo is the remedy while data is being worked on. A server may also have been started only to read old rows.
func (r restore) toDo() string {
	return "finish your work on " + console.And(r) + "; if you have started a server only to read from it, stop it, " +
		"and ask again; after a restore or an upgrade, run " + adoptDeletes
}

// enableToDo returns the remedy for a disabled resource. enable is the command that ends that. During a restore,
// Pacemaker would promote a node with the old data, or replay past the recovery target.
func enableToDo(d *Diagnosis, enable string) string {
	switch r := findRestore(d); {
	case len(r) > 0:
		return r.toDo()
	case d.ToldToStop():
		return "if no node's data is being replaced: " + enable + "; only after a restore or an upgrade, run instead " +
			adoptDeletes
	}
	return enable
}
