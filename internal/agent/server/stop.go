package server

import (
	"context"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// step is one way to end PostgreSQL, and the part of the remaining time it is given.
type step struct {
	mode pg.ShutdownMode
	part float64
}

// A stop that fails gets the node's power switched off, which is an immediate
// shutdown of everything on it. So an immediate shutdown of PostgreSQL alone comes
// before that, after a fast one had most of the time, and SIGKILL at the very end.
var stopSteps = []step{{pg.Fast, 0.7}, {pg.Immediate, 0.5}, {pg.Kill, 1}}

// A demotion that is not clean is none: the old primary could not come back.
var cleanSteps = []step{{pg.Fast, 1}}

// restartSteps are both safe for a standby. The first spares it replaying.
var restartSteps = []step{{pg.Fast, 0.3}, {pg.Immediate, 0.5}}

// resendEvery is how often PostgreSQL is told again to shut down: a postmaster in its
// first moments may not heed the signal yet. One that is shutting down takes no notice
// of a second that asks for no more (process_pm_shutdown_request in postmaster.c, pmdie
// until 15), and each costs a look at /proc.
const resendEvery = time.Second

// Stop ends the instance, if necessary by force, and proves that nothing runs in its data directory.
func (srv *Server) Stop(ctx context.Context) error {
	if err := srv.stopInstance(ctx); err != nil {
		return err
	}
	owner := srv
	if srv.conf.RunsAs != nil {
		// The data directory was given to another user while the server ran. The new owner may have started a second
		// server, as PostgreSQL ignores a postmaster of another user (CreateLockFile in miscinit.c).
		conf := *srv.conf
		conf.RunsAs = nil
		owner = srv.withConfig(conf)
		if err := owner.stopInstance(ctx); err != nil {
			return err
		}
	}
	return owner.checkOthersDown()
}

func (srv *Server) stopInstance(ctx context.Context) error {
	senders := srv.WALSenders(ctx)
	return srv.shutDown(ctx, stopSteps, srv.newShutdownWait(senders, false, srv.leastWait(ctx)))
}

// ShutDownForDemotion shuts the primary down cleanly. senders is the result of WALSenders.
func (srv *Server) ShutDownForDemotion(ctx context.Context, senders map[int]pg.WALSender) error {
	return srv.shutDown(ctx, cleanSteps, srv.newShutdownWait(senders, !srv.req.StoppedNext(), srv.leastWait(ctx)))
}

// ShutDownForRestart shuts the primary down cleanly before RestartInPlace. It grants no extra time to a slow archiver or
// receiver: no client can write meanwhile, and the same server serves them again afterwards.
func (srv *Server) ShutDownForRestart(ctx context.Context) error {
	return srv.shutDown(ctx, cleanSteps, srv.newShutdownWait(srv.WALSenders(ctx), true, 0))
}

// shutDown takes the steps in turn until nothing of the instance is left.
func (srv *Server) shutDown(ctx context.Context, steps []step, f *shutdownWait) error {
	for _, s := range steps {
		down, err := srv.shutDownOnce(ctx, s, f)
		if err != nil || down {
			return err
		}
		srv.log.Warnf("the instance in %s is not down after a shutdown of mode %s", srv.conf.DataDir, s.mode)
	}
	return srv.CheckDown()
}

func (srv *Server) shutDownOnce(ctx context.Context, s step, f *shutdownWait) (bool, error) {
	ctx, cancel := timing.Part(ctx, s.part)
	defer cancel()
	processes, err := srv.db.Processes()
	if err != nil {
		return false, srv.unlisted(err)
	}
	if processes.Postmaster == 0 {
		return true, srv.EndOrphans(ctx)
	}
	if err := srv.db.Shutdown(ctx, s.mode); err != nil {
		return false, reason.Stop.Because(err, srv.conf.DataDir, DescribeProcesses(processes))
	}
	return srv.awaitDown(ctx, s.mode, f), nil
}

// awaitDown waits as awaitNoProcesses does, and tells PostgreSQL again meanwhile. What
// cannot be told once more is told a second later: the first time, it could. A fast
// shutdown waits for others, and not for ever.
func (srv *Server) awaitDown(ctx context.Context, mode pg.ShutdownMode, f *shutdownWait) bool {
	for {
		down := srv.awaitNoProcessesFor(ctx, resendEvery)
		if down || ctx.Err() != nil {
			return down
		}
		if processes, err := srv.db.Processes(); err == nil && processes.Postmaster == 0 {
			// PostgreSQL's logger lives as long as any program that the server has started.
			return srv.EndOrphans(ctx) == nil
		}
		if err := srv.db.Shutdown(ctx, mode); err != nil {
			srv.log.Debugf("the shutdown could not be asked for again: %v", err)
		}
		if mode == pg.Fast {
			srv.terminateBlockers(f)
		}
	}
}
