package agent

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/sys/runner"
)

// slowInstance is an instance whose restore_command hangs. Without that command it is ready a second after its launch.
type slowInstance struct {
	system.Postgres
	*slowPostmaster
	withoutArchive bool
}

type slowPostmaster struct {
	launchTakes time.Duration
	launchErr   error
	shutdownErr error
	launched    time.Time // zero while it is down
	hangs       bool
	launches    int
}

func (*slowPostmaster) Exited() (bool, error) { return false, nil }
func (*slowPostmaster) Killed() bool          { return false }
func (*slowPostmaster) Pid() int              { return 4711 }
func (*slowPostmaster) Unapplied() []error    { return nil }

func (db slowInstance) WithSetting(name, _ string) system.Postgres {
	db.withoutArchive = db.withoutArchive || name == restored.Setting
	return db
}

func (db slowInstance) Launch(ctx context.Context) (system.Launched, error) {
	if db.launchErr != nil {
		return nil, db.launchErr
	}
	if err := runner.Pause(ctx, db.launchTakes); err != nil {
		return nil, err
	}
	p := db.slowPostmaster
	p.launched, p.hangs, p.launches = time.Now(), !db.withoutArchive, p.launches+1
	return p, nil
}

func (db slowInstance) Shutdown(context.Context, pg.ShutdownMode) error {
	if db.shutdownErr != nil {
		return db.shutdownErr
	}
	p := db.slowPostmaster
	p.launched, p.hangs = time.Time{}, false
	return nil
}

func (db slowInstance) Processes() (found pg.Processes, _ error) {
	if !db.launched.IsZero() {
		found.Postmaster = db.Pid()
	}
	return found, nil
}

func (db slowInstance) PostmasterStatus() pg.PostmasterStatus {
	switch {
	case db.launched.IsZero():
		return pg.StatusNone
	case db.hangs, time.Since(db.launched) < time.Second:
		return pg.StatusStarting
	}
	return pg.StatusReady
}

func (db slowInstance) RestoreHangs(patience time.Duration) string {
	if db.hangs && time.Since(db.launched) >= patience {
		return "ssh"
	}
	return ""
}

func (slowInstance) BackupLabel() (bool, error)     { return false, nil }
func (slowInstance) Recovery() (pg.Recovery, error) { return pg.Recovery{}, nil }

// afterFirstMonitor returns an old primary whose first monitor has run out of time for the start, and has succeeded.
func afterFirstMonitor(t *testing.T, launchTakes time.Duration) (*agenttest.Agent, slowInstance) {
	a, _ := agenttest.WithoutServer(t)
	db := slowInstance{Postgres: a.UseDownInstance(), slowPostmaster: &slowPostmaster{launchTakes: launchTakes}}
	a.DB, a.Open = db, func(pg.Config) system.Postgres { return db }
	a.Wire()
	require.NoError(t, a.Demoted.DeferStart(t.Context(), server.UntilMonitor))
	ctx := nextShortMonitor(t, a)
	code, err := actionsOn(a.Parts).monitor(ctx)
	require.NoError(t, err)
	require.Equal(t, ocf.Success, code)
	return a, db
}

// nextShortMonitor begins a monitor with a timeout of 10 s, of which the start gets 6.3 s.
func nextShortMonitor(t *testing.T, a *agenttest.Agent) context.Context {
	a.Next()
	a.UseRequest(agenttest.EverySecond("10000").Req.Request)
	ctx, cancel := context.WithTimeout(t.Context(), 9*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func TestTheNextMonitorContinuesASlowStart(t *testing.T) {
	for name, launchTakes := range map[string]time.Duration{
		"the time ends after the second launch":     400 * time.Millisecond,
		"the time ends after the shutdown":          time.Second,
		"the time ends before the command has hung": 2 * time.Second,
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, db := afterFirstMonitor(t, launchTakes)
			ctx := nextShortMonitor(t, a)
			assert.False(t, a.Demoted.StartIfDeferred(ctx))
			assert.Equal(t, pg.StatusReady, db.PostmasterStatus())
			assert.Equal(t, 2, db.launches)
			assert.Equal(t, server.NotDeferred, a.Demoted.Deferral())
		}))
	}
	t.Run("the shutdown gives up before the time ends", agenttest.InBubble(func(t *testing.T) {
		a, db := afterFirstMonitor(t, 2*time.Second)
		db.shutdownErr = context.DeadlineExceeded
		ctx := nextShortMonitor(t, a)
		require.True(t, a.Demoted.StartIfDeferred(ctx))
		db.shutdownErr = nil
		ctx = nextShortMonitor(t, a)
		assert.False(t, a.Demoted.StartIfDeferred(ctx))
		assert.Equal(t, pg.StatusReady, db.PostmasterStatus())
	}))
}

func TestWhenASlowStartIsGivenUp(t *testing.T) {
	t.Run("it never ends", agenttest.InBubble(func(t *testing.T) {
		a, _ := afterFirstMonitor(t, time.Hour)
		for _, unfinished := range []bool{true, true, true, true, false} {
			ctx := nextShortMonitor(t, a)
			require.Equal(t, unfinished, a.Demoted.StartIfDeferred(ctx))
		}
	}))
	t.Run("the action is no monitor", agenttest.InBubble(func(t *testing.T) {
		a, _ := afterFirstMonitor(t, time.Hour)
		ctx := nextShortMonitor(t, a)
		agenttest.NextAction(a, "promote")
		assert.False(t, a.Demoted.StartIfDeferred(ctx))
	}))
	t.Run("the launch without restore_command fails", agenttest.InBubble(func(t *testing.T) {
		a, db := afterFirstMonitor(t, time.Second)
		db.launchErr = agenttest.ErrNoLaunch
		ctx := nextShortMonitor(t, a)
		assert.False(t, a.Demoted.StartIfDeferred(ctx))
		assert.Equal(t, server.NotDeferred, a.Demoted.Deferral())
	}))
	t.Run("the postmaster has died", agenttest.InBubble(func(t *testing.T) {
		a, db := afterFirstMonitor(t, 2*time.Second)
		ctx := nextShortMonitor(t, a)
		require.NoError(t, db.Shutdown(ctx, pg.Kill))
		assert.False(t, a.Demoted.StartIfDeferred(ctx))
		assert.Equal(t, 1, db.launches)
	}))
}
