package drill

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/procedure"
	"pgsqlms/internal/sys/runner"
)

// lockAttribute is the private node attribute with the process ID of a drill. There is one drill at a time in a
// cluster, whatever its resource: a second one would remove the first one's login, or reset a second node.
const lockAttribute = "pgsqlms-drill"

// otherDrill returns an error if another drill runs, and whether one was killed on this node. No other node can tell.
func (r *driller) otherDrill(ctx context.Context, here string) (killed bool, err error) {
	holders, err := r.s.PrivateAttribute(ctx, lockAttribute)
	if err != nil {
		return false, fmt.Errorf("it is not known whether another drill is running: %w", err)
	}
	for _, node := range slices.Sorted(maps.Keys(holders)) {
		switch pid, _ := strconv.Atoi(holders[node]); {
		case node != here:
			return false, fmt.Errorf("another drill is running on %s, or was killed there", node)
		case pid == os.Getpid():
		case programOf(strconv.Itoa(pid)) == programOf("self"): // and no other program, which has its process ID by now
			return false, fmt.Errorf("another drill is running on this node, as process %d", pid)
		default:
			killed = true
		}
	}
	return killed, nil
}

// programOf returns the name of a process; empty if there is none.
func programOf(pid string) string {
	name, _ := os.ReadFile("/proc/" + pid + "/comm")
	return string(name)
}

// lock announces this drill. Of two that begin at the same moment, at least one sees the other and gives up.
func (r *driller) lock(ctx context.Context) (unlock func(), err error) {
	node, pid := r.v.AskedOn, strconv.Itoa(os.Getpid())
	unlock = func() {
		ctx, cancel := runner.WithTimeout(context.WithoutCancel(ctx), cli.RemovalWait)
		defer cancel()
		// After Ctrl-C, the value may not have arrived yet.
		holder, _, err := r.s.Cluster.Private(ctx, node, lockAttribute)
		if holder == pid || holder == "" && err == nil {
			_ = r.s.Cluster.DeletePrivate(ctx, node, lockAttribute) // the next drill on this node removes it, too
		}
	}
	if _, err = r.otherDrill(ctx, node); err != nil {
		return unlock, err
	}
	err = procedure.Change(ctx, func(ctx context.Context) error {
		return r.s.Cluster.SetPrivate(ctx, node, lockAttribute, pid)
	})
	if r.Pause(ctx); err == nil { // in which the other drill's attribute arrives
		_, err = r.otherDrill(ctx, node)
	}
	return unlock, err
}
