package agent

import (
	"context"

	"pgsqlms/internal/pg"
)

// statusFromFiles is the status of a candidate that did not answer by SQL, as far as its files
// tell. A socket that was removed, a pg_hba.conf that keeps the agent out or a role that is
// missing keep nobody from writing, once it is promoted. One that hangs, or still starts, is no
// candidate.
func (pr *promotionDriver) statusFromFiles(ctx context.Context, asked error) (s pg.Status, err error) {
	processes, err := pr.db.Processes()
	switch {
	case err == nil && processes.Postmaster == 0:
		return s, reasonNotRunning.With(pr.conf.DataDir, "promote")
	case err != nil, processes.Stopped, pg.IsTimeout(asked), pg.IsStartingUp(asked), pr.db.PostmasterStatus() != pg.StatusReady,
		pr.req.Node() == "": // by hand, where it must be known that it receives nothing
		return s, reasonAsk.Because(asked, pr.conf.DataDir)
	}
	control, err := pr.db.Control(ctx)
	if err != nil {
		return s, reasonAsk.Because(err, pr.conf.DataDir)
	}
	settings, err := pr.db.Settings(ctx, "synchronous_standby_names")
	if err != nil {
		return s, reasonAsk.Because(err, pr.conf.DataDir)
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
