package promotion

import (
	"context"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
)

// answerPart is the part of a promotion's time in which a candidate must answer: with the
// suggested timeout, as long as a monitor. Nobody else is promoted before it has failed.
const answerPart = 0.2

// Connect connects to the instance that is to be promoted. One that starts up has until
// the end of answerPart: when one of its backends dies, PostgreSQL ends all sessions and
// recovers by itself, and a promotion that comes by then would fail for no reason.
func (pr *Promoter) Connect(ctx context.Context) (conn system.Conn, status pg.Status, err error) {
	ctx, cancel := timing.Part(ctx, answerPart)
	defer cancel()
	err = pr.server.RetryWhileFull(ctx, func() error {
		conn, err = pr.db.Connect(ctx)
		if err != nil {
			return err
		}
		status, err = conn.Status(ctx)
		if err != nil {
			conn.Close()
		}
		return err
	})
	return conn, status, err
}

// StatusFromFiles is the status of a candidate that did not answer by SQL, as far as its files
// tell. A socket that was removed, a pg_hba.conf that keeps the agent out or a role that is
// missing keep nobody from writing, once it is promoted. One that hangs, or still starts, is no
// candidate.
func (pr *Promoter) StatusFromFiles(ctx context.Context, asked error) (s pg.Status, err error) {
	processes, err := pr.db.Processes()
	switch {
	case err == nil && processes.Postmaster == 0:
		return s, reason.NotRunning.With(pr.conf.DataDir, "promote")
	case err != nil, processes.Stopped, pg.IsTimeout(asked), pg.IsStartingUp(asked), pr.db.PostmasterStatus() != pg.StatusReady,
		pr.req.Node() == "": // by hand, where it must be known that it receives nothing
		return s, reason.StateUnknown.Because(asked, pr.conf.DataDir)
	}
	control, err := pr.db.Control(ctx)
	if err != nil {
		return s, reason.StateUnknown.Because(err, pr.conf.DataDir)
	}
	settings, err := pr.db.Settings(ctx, "synchronous_standby_names")
	if err != nil {
		return s, reason.StateUnknown.Because(err, pr.conf.DataDir)
	}
	pr.log.Warnf("the candidate in %s cannot be asked, and is promoted by what its files tell: %v", pr.conf.DataDir, asked)
	s.SynchronousStandbyNames = settings["synchronous_standby_names"]
	s.InRecovery = control.State != pg.StateInProduction
	if !s.InRecovery {
		s.Current.Timeline, err = pr.db.NewestTimeline()
		s.Current.Timeline = max(s.Current.Timeline, control.Timeline)
	}
	return s, err
}
