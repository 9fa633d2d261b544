package promotion

import (
	"context"
	"time"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// answerShare is the share of a promotion's time in which the candidate must answer. The rest is for the election. No
// other node is promoted until this one has failed.
const answerShare = 0.4

// Connect connects to the candidate and returns its status. It retries for answerShare while the server starts up: when
// a backend dies, PostgreSQL ends all sessions and recovers by itself, which should not fail a promotion. A closed
// standby has a status, but no connection.
func (p *Promoter) Connect(ctx context.Context) (conn system.Conn, status query.Status, err error) {
	ctx, cancel := timing.Part(ctx, answerShare)
	defer cancel()

	// Readers may keep the agent out: they take the last connection slot, or replay waits for their lock on a catalog.
	clearing := time.AfterFunc(obstacleInterval, func() { p.Server.ClearReplay(ctx) })
	defer clearing.Stop()
	err = p.Server.RetryWhileFull(ctx, func() error {
		if conn, err = p.DB.Connect(ctx); err != nil {
			if conn = nil; query.IsStartingUp(err) {
				status, err = p.Server.Status(ctx)
			}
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

// StatusFromFiles returns the status of a candidate whose query has failed with queryErr, as far as its files show it.
// A removed socket, a pg_hba.conf that rejects the agent or a missing role keep no client from writing after the
// promotion. A server that hangs or is still starting is refused.
func (p *Promoter) StatusFromFiles(ctx context.Context, queryErr error) (s query.Status, err error) {
	processes, err := p.DB.Processes()
	switch {
	case err == nil && processes.Postmaster == 0:
		return s, reason.NotRunning.With(p.Conf.DataDir, "promote")
	case err != nil, processes.Stopped, query.IsTimeout(queryErr), query.IsStartingUp(queryErr),
		p.DB.PostmasterStatus() != pg.StatusReady,
		p.Req.Node() == "": // a manual promotion must know that it receives no WAL
		return s, reason.StateUnknown.Because(queryErr, p.Conf.DataDir)
	}
	control, err := p.DB.Control(ctx)
	if err != nil {
		return s, reason.StateUnknown.Because(err, p.Conf.DataDir)
	}
	if s, err = p.DB.ConfiguredStatus(ctx); err != nil {
		return s, reason.StateUnknown.Because(err, p.Conf.DataDir)
	}
	p.Log.Warnf("the candidate in %s cannot be asked, and is promoted by what its files tell: %v",
		p.Conf.DataDir, queryErr)
	s.InRecovery = control.State != datadir.StateInProduction
	if !s.InRecovery {
		s.Current.Timeline, err = p.DB.NewestTimeline()
		s.Current.Timeline = max(s.Current.Timeline, control.Timeline)
	}
	return s, err
}
