package background

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"
)

// Limits says how a background process is started.
type Limits struct {
	Lock    string        // the path of the file that the process locks; empty if there may be several
	Timeout time.Duration // zero for that of the action that starts it
}

// Lock is a file that is locked.
type Lock interface {
	io.Closer
	Chmod(mode fs.FileMode) error
}

// launcherHost is what the launcher needs of the host.
type launcherHost interface {
	Start(ctx context.Context, name Name, environ []string) error
	TryLock(path string) (Lock, error)
}

// Launcher starts the background processes of an action, each with its limits. The host does that with Program, or
// simulates it.
type Launcher struct {
	host      launcherHost
	environ   []string
	limitsOf  func(Name) Limits
	saveState func()
}

// New returns the launcher of an action with this environment. saveState writes the state file, which the new process
// reads.
func New(host launcherHost, environ []string, limitsOf func(Name) Limits, saveState func()) *Launcher {
	return &Launcher{host: host, environ: environ, limitsOf: limitsOf, saveState: saveState}
}

// Start starts a process. It does nothing, without an error, if the process's lock cannot be taken.
func (l *Launcher) Start(ctx context.Context, name Name) error {
	limits, environ := l.limitsOf(name), slices.Clone(l.environ)
	if limits.Lock != "" {
		lock, err := l.host.TryLock(limits.Lock)
		if err != nil {
			return nil // such a process is running
		}
		lock.Close()
	}
	if limits.Timeout != 0 {
		environ = append(environ, fmt.Sprintf("OCF_RESKEY_CRM_meta_timeout=%d", limits.Timeout.Milliseconds()))
	}
	l.saveState()
	return l.host.Start(ctx, name, environ)
}
