package server

import (
	"context"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// step is a shutdown mode, and the share of the remaining time that it gets.
type step struct {
	mode  pg.ShutdownMode
	share float64
}

// stopSteps escalate, because a failed stop gets the node fenced, which ends everything on it. A fast shutdown gets
// most of the time, an immediate one follows, and SIGKILL comes last.
var stopSteps = []step{{pg.Fast, 0.7}, {pg.Immediate, 0.5}, {pg.Kill, 1}}

// cleanSteps do not escalate: after an unclean shutdown the old primary could not come back.
var cleanSteps = []step{{pg.Fast, 1}}

// restartSteps are both safe for a standby. The first spares it a replay.
var restartSteps = []step{{pg.Fast, 0.3}, {pg.Immediate, 0.5}}

// resendInterval is how often the shutdown signal is repeated, as a postmaster may miss it in its first moments. One
// that is shutting down ignores a request for the same mode (process_pm_shutdown_request in postmaster.c, pmdie until
// 15). Each repetition costs a scan of /proc.
const resendInterval = time.Second

// Stop ends the instance, if necessary by force, and proves that nothing runs in its data directory.
func (s *Server) Stop(ctx context.Context) error {
	if err := s.stopInstance(ctx); err != nil {
		return err
	}
	owner := s
	if s.Conf.RunsAs != nil {
		// The data directory was given to another user while the server ran. The new owner may have started a second
		// server, as PostgreSQL ignores a postmaster of another user (CreateLockFile in miscinit.c).
		conf := *s.Conf
		conf.RunsAs = nil
		owner = s.withConfig(conf)
		if err := owner.stopInstance(ctx); err != nil {
			return err
		}
	}
	return owner.checkOthersDown()
}

func (s *Server) stopInstance(ctx context.Context) error {
	senders := s.WALSenders(ctx)
	return s.shutDown(ctx, stopSteps, s.newShutdownWait(senders, false, s.leastWait(ctx)))
}

// ShutDownForDemotion shuts the primary down cleanly. senders is the result of WALSenders.
func (s *Server) ShutDownForDemotion(ctx context.Context, senders map[int]query.WALSender) error {
	return s.shutDown(ctx, cleanSteps, s.newShutdownWait(senders, !s.Req.StoppedNext(), s.leastWait(ctx)))
}

// ShutDownForRestart shuts the primary down cleanly before RestartInPlace. The shutdown grants no extra time to a
// slow archiver or receiver: no client can write meanwhile, and the same server serves them again afterwards.
func (s *Server) ShutDownForRestart(ctx context.Context) error {
	if conn, err := s.ConnectToPrimary(ctx); err == nil {
		s.PauseArchiver(ctx, conn)
		conn.Close()
		s.AwaitArchiver(ctx)
	}
	return s.shutDown(ctx, cleanSteps, s.newShutdownWait(s.WALSenders(ctx), true, 0))
}

// shutDown takes the steps in turn until no process of the instance is left.
func (s *Server) shutDown(ctx context.Context, steps []step, wait *shutdownWait) error {
	for _, st := range steps {
		down, err := s.shutDownOnce(ctx, st, wait)
		if err != nil || down {
			return err
		}
		s.Log.Warnf("the instance in %s is not down after a shutdown of mode %s", s.Conf.DataDir, st.mode)
	}
	return s.CheckDown()
}

// shutDownOnce takes one step, and reports whether the instance is down.
func (s *Server) shutDownOnce(ctx context.Context, st step, wait *shutdownWait) (bool, error) {
	ctx, cancel := timing.Part(ctx, st.share)
	defer cancel()
	processes, err := s.DB.Processes()
	if err != nil {
		return false, s.processListError(err)
	}
	if processes.Postmaster == 0 {
		return true, s.EndOrphans(ctx)
	}
	if err := s.DB.Shutdown(ctx, st.mode); err != nil {
		return false, reason.Stop.Because(err, s.Conf.DataDir, DescribeProcesses(processes))
	}
	if wait.startsAgain {
		s.terminateBlockers(ctx, wait)
	}
	return s.awaitDown(ctx, st.mode, wait), nil
}

// awaitDown waits until no process is left, and reports whether that happened in time. It repeats the signal meanwhile;
// a failure to do so is only logged, as the first one was delivered. It also ends what holds up a fast shutdown.
func (s *Server) awaitDown(ctx context.Context, mode pg.ShutdownMode, wait *shutdownWait) bool {
	for {
		down := s.awaitNoProcessesFor(ctx, resendInterval)
		if down || ctx.Err() != nil {
			return down
		}
		if processes, err := s.DB.Processes(); err == nil && processes.Postmaster == 0 {
			// PostgreSQL's logger lives as long as any program that the server has started.
			return s.EndOrphans(ctx) == nil
		}
		if err := s.DB.Shutdown(ctx, mode); err != nil {
			s.Log.Debugf("the shutdown could not be asked for again: %v", err)
		}
		if mode == pg.Fast {
			s.terminateBlockers(ctx, wait)
		}
	}
}
