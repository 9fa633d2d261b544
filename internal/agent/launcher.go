package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/past"
	"pgsqlms/metadata"
)

// processName is the argument with which this program is started for work that outlives an action. None is an action of
// Pacemaker's. The names stay, because agents of two releases may meet on one node.
type processName string

// The background processes.
const (
	watchAction    processName = "watch-postmaster"
	followAction   processName = "follow-new-primary"
	replayedAction processName = "await-replay"
	archiveAction  processName = "archive-left-wal"
	restartAction  processName = "restart-primary"
	causeAction    processName = past.CauseAction
	journalAction  processName = past.StoreAction
	repairAction   processName = metadata.RepairProcess
)

// limits says how a background process is started.
type limits struct {
	lock    string        // the path of a file that one such process holds; empty if there may be several
	timeout time.Duration // zero for that of the action that starts it
}

// launcherHost is what the launcher needs of the host.
type launcherHost interface {
	Start(ctx context.Context, argument string, environ []string) error
	TryLock(path string) (system.Lock, error)
}

// launcher starts the background processes.
type launcher struct {
	host      launcherHost
	environ   []string
	limitsOf  func(processName) limits
	saveState func()
}

// newLauncher returns the launcher of an action with this environment. saveState writes the state file, which the new process reads.
func newLauncher(host launcherHost, environ []string, limitsOf func(processName) limits, saveState func()) *launcher {
	return &launcher{host: host, environ: environ, limitsOf: limitsOf, saveState: saveState}
}

// start starts a process. It does nothing, without an error, if the process's lock cannot be taken.
func (l *launcher) start(ctx context.Context, name processName) error {
	limits, environ := l.limitsOf(name), slices.Clone(l.environ)
	if limits.lock != "" {
		lock, err := l.host.TryLock(limits.lock)
		if err != nil {
			return nil //nolint:nilerr // one runs
		}
		lock.Close()
	}
	if limits.timeout != 0 {
		environ = append(environ, fmt.Sprintf("OCF_RESKEY_CRM_meta_timeout=%d", limits.timeout.Milliseconds()))
	}
	l.saveState()
	return l.host.Start(ctx, string(name), environ)
}
