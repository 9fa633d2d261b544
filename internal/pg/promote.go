package pg

import (
	"context"
	"fmt"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// Promote tells a standby to become primary, and does not wait for it. pg_ctl is used, and not pg_promote(), because it
// needs no free connection slot. It is given the data directory and so reads no configuration. It is not an error if an
// earlier promotion has already made it a primary.
//
// It works while replay is paused or delayed: what was received is then replayed at once. Before PostgreSQL 13 a pause
// had to be ended for that. PostgreSQL 14 and later pause replay by themselves where a setting such as max_connections
// is lower than the primary's was; such a standby cannot be promoted before it was restarted with a higher one, and its
// log says so.
func (i *Instance) Promote(ctx context.Context) error {
	if major, err := i.Version(); err == nil && major < promotionEndsPause {
		i.resumeReplay(ctx)
	}
	out, err := runner.Run(ctx, runner.Cmd{
		Path: i.cfg.Program("pg_ctl"),
		Args: []string{"-D", i.cfg.DataDir, "-W", "promote"},
		User: &i.cfg.User,
	})
	if err != nil {
		return fmt.Errorf("cannot promote: %w", err)
	}
	if out.Code != 0 && !i.isPrimary(ctx) {
		return fmt.Errorf("cannot promote: %s", runner.FirstLine(out.Stderr))
	}
	return nil
}

// isPrimary reports whether the instance is known to be a primary.
func (i *Instance) isPrimary(ctx context.Context) bool {
	c, err := i.Connect(ctx)
	if err != nil {
		control, err := i.Control(ctx)
		return err == nil && control.State == datadir.StateInProduction && i.PostmasterStatus() == StatusReady
	}
	defer c.Close()
	inRecovery, err := c.InRecovery(ctx)
	return err == nil && !inRecovery
}

// Promoting reports whether a standby was told to promote but still answers as a standby. It returns false for a
// primary.
//
// Until the startup process has seen the request, pg_ctl's promote file shows it; while that exists, any signal to the
// postmaster may start the promotion. The file is checked first, because PostgreSQL removes it before it reports that
// it is promoting (CheckForStandbyTrigger in xlogrecovery.c, in xlog.c until 14).
//
// Since 13 the server rejects pg_wal_replay_resume() during a promotion. The call changes nothing, because it is
// skipped while replay is paused, and a promotion would have ended the pause. Before 13, and at the end of a promotion,
// the missing standby.signal shows it.
func (i *Instance) Promoting(ctx context.Context) (bool, error) {
	ordered, err := i.FileExists(datadir.PromoteFile)
	if err != nil {
		return false, err
	}
	c, err := i.Connect(ctx)
	if err != nil {
		return false, err
	}
	defer c.Close()
	if ordered {
		return c.InRecovery(ctx)
	}
	_, err = c.Query(ctx, `SELECT CASE WHEN pg_catalog.pg_is_in_recovery() AND NOT pg_catalog.pg_is_wal_replay_paused()
		THEN pg_catalog.pg_wal_replay_resume() END`)
	if query.SQLState(err) == query.CodeNotInState { // it is promoting, or has just finished
		return c.InRecovery(ctx)
	}
	if err != nil {
		return false, err
	}
	standby, err := i.StandbySignal()
	if err != nil || standby {
		return false, err
	}
	return c.InRecovery(ctx)
}

// promotionEndsPause is the first version in which a promotion ends a replay pause ("Prefer standby promotion over
// recovery pause").
const promotionEndsPause = 13

// resumeReplay tries to resume replay and ignores errors: a standby that is not paused does not need it, and one that
// cannot be queried is promoted by pg_ctl's file once somebody resumes it.
func (i *Instance) resumeReplay(ctx context.Context) {
	c, err := i.Connect(ctx)
	if err != nil {
		return
	}
	defer c.Close()
	_, _ = c.Query(ctx, "SELECT pg_catalog.pg_wal_replay_resume()")
}
