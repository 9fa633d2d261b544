package postgres

import (
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
)

// killChildrenAfter is when the postmaster kills the children that have not obeyed SIGQUIT
// (SIGKILL_CHILDREN_AFTER_SECS).
const killChildrenAfter = 5 * time.Second

var (
	errKilled   = errors.New("signal: killed")
	errExitCode = errors.New("exit status 1")

	errStartingUp   = &pgconn.PgError{Severity: "FATAL", Code: "57P03", Message: "the database system is starting up"}
	errShuttingDown = &pgconn.PgError{Severity: "FATAL", Code: "57P03", Message: "the database system is shutting down"}
)

// postmaster is the process that listens, and supervises the server.
type postmaster struct {
	*process
	options  settings // of its command line
	reloads  int
	settings settings // in force
	started  time.Time
	status   pg.PostmasterStatus
	mode     pg.ShutdownMode // that it was told; empty for none
	server   *server         // nil before the start, and between a crash and the restart
	backlog  []*socket       // connections that it has not accepted yet
	how      error           // it has exited
}

// launch starts a postmaster, which gives up if the data directory is in use (CreateLockFile, PGSharedMemoryCreate).
func (n *node) launch(options settings) *postmaster {
	p := &postmaster{process: n.fork(), options: options, settings: n.data.settings(options), started: n.Now()}
	if n.postmaster != nil {
		p.exited, p.how = true, &datadir.StartupError{
			Message: `lock file "postmaster.pid" already exists`, Exit: errExitCode,
		}
		return p
	}
	n.postmaster = p
	p.write(n.random.Between(5*time.Millisecond, 20*time.Millisecond), func() {
		if len(n.lingerers()) > 0 {
			p.giveUp("pre-existing shared memory block is still in use")
			return
		}
		n.data.pidFile, n.data.promoteFile, p.status = p.pid, false, pg.StatusStarting
		p.startServer()
	})
	return p
}

func (n *node) lingerers() []*process {
	if len(n.lingering) == 0 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(n.lingering), func(p *process) bool { return !p.lingers() })
}

func (p *postmaster) listens() bool { return p != nil && p.status != pg.StatusNone }

// refusal returns why a new connection is refused, or nil (canAcceptConnections in postmaster.c).
func (p *postmaster) refusal() error {
	switch {
	case p.mode != "":
		return errShuttingDown
	case p.server == nil || !p.server.open:
		return errStartingUp
	}
	return nil
}

// reload is SIGHUP.
func (p *postmaster) reload() {
	p.run(func() {
		before := p.settings
		p.reloads++
		p.settings = p.node.data.settings(p.options)
		p.settings[maxConnections] = before[maxConnections]
		if p.server != nil {
			p.server.reload(before)
		}
		p.node.changed.Notify()
	})
}

// shutDown is SIGINT or SIGQUIT. A second signal counts only if it asks for more (pmdie in postmaster.c).
func (p *postmaster) shutDown(mode pg.ShutdownMode) {
	if p.mode == mode || p.mode == pg.Immediate {
		return
	}
	p.node.Debugf("PostgreSQL begins a shutdown of mode %s", mode)
	if !p.listens() {
		p.exit(nil)
		return
	}
	p.mode, p.status = mode, pg.StatusStopping
	if p.server != nil && mode == pg.Fast {
		p.server.shutDownFast()
		return
	}
	p.quitChildren(func() { p.exit(nil) })
}

// restartAfterCrash replaces the server after one of its processes has died. postmaster.pid keeps its status meanwhile,
// and a file that orders a promotion stays (PostmasterStateMachine in postmaster.c).
func (p *postmaster) restartAfterCrash() {
	if p.server == nil {
		return
	}
	p.quitChildren(func() {
		if p.mode != "" {
			p.exit(errExitCode)
			return
		}
		p.startServer()
	})
}

// quitChildren sends SIGQUIT to all children, and calls then when they are gone.
func (p *postmaster) quitChildren(then func()) {
	n := p.node
	p.endServer()
	wait := n.random.Between(2*time.Millisecond, 20*time.Millisecond)
	left := n.lingerers()
	if slices.ContainsFunc(left, func(child *process) bool { return child.stopped }) {
		wait = killChildrenAfter
	}
	reap := func() {
		p.run(func() {
			n.lingering = nil
			then()
		})
	}
	if slices.ContainsFunc(left, (*process).blocked) {
		n.DataDisk.After(wait, reap)
	} else {
		n.After(wait, reap)
	}
}

func (p *postmaster) endServer() {
	if s := p.server; s != nil {
		p.server = nil
		s.end()
	}
}

// giveUp ends a postmaster whose start has failed.
func (p *postmaster) giveUp(why string) {
	p.node.Notef("PostgreSQL does not start: %s", why)
	p.exit(&datadir.StartupError{Message: why, Exit: errExitCode})
}

// kill is SIGKILL. The children exit at their next wait, which for a busy backend comes after orphansFor.
func (p *postmaster) kill(orphansFor time.Duration) {
	if p.server != nil {
		p.server.backend.busyUntil = p.node.World.Elapsed() + orphansFor
	}
	p.exit(errKilled)
}

// exit ends the postmaster. Only one that is killed leaves postmaster.pid behind.
func (p *postmaster) exit(how error) {
	n := p.node
	p.exited, p.how, n.postmaster = true, how, nil
	p.endServer()
	for _, s := range p.backlog {
		s.close()
	}
	if n.data.pidFile == p.pid && !errors.Is(how, errKilled) {
		n.data.pidFile = 0
	}
	n.Debugf("the postmaster exits; pg_control says %q", n.data.state)
	n.changed.Notify()
}
