package postgres

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

func TestFastShutdownWaitsForTheStandbys(t *testing.T) {
	play(t, "", func(f *fixture) {
		f.cut(f.n3, true)
		f.StopByHand(f.n1, pg.Fast)
		f.w.Run(10 * time.Second)
		require.True(f, f.Running(f.n1))
		_, err := ask(f, f.n1, system.Postgres.Connect)
		require.True(f, query.IsStartingUp(err), err)
		f.until("wal_sender_timeout", func() bool { return !f.Running(f.n1) })

		control := must(f, f.n1, system.Postgres.Control)
		require.Equal(f, datadir.StateShutDown, control.State)
		require.Equal(f, control.Checkpoint+checkpointSize, must(f, f.n2, system.Postgres.WALPosition).End.LSN)
		require.Equal(f, control.Checkpoint, must(f, f.n3, system.Postgres.WALPosition).End.LSN)
		_, err = ask(f, f.n1, system.Postgres.Connect)
		require.True(f, query.IsRefused(err), err)
	})
}

func TestOnlyAPowerLossDropsWrittenWAL(t *testing.T) {
	play(t, "", func(f *fixture) {
		ended := 0
		written := f.Commit(f.n1, func(*Commit) { ended++ })
		f.KillPostmaster(f.n1, 0)
		f.StartByHand(f.n1)
		f.until("the crash recovery ends", func() bool { return f.AcceptsWrites(f.n1) })
		lost := f.Commit(f.n1, func(*Commit) { ended++ })
		f.n1.PowerOff()
		require.Equal(f, 2, ended)
		require.False(f, written.Acknowledged || lost.Acknowledged)
		require.True(f, f.Holds(f.n1, written))
		require.False(f, f.Holds(f.n1, lost))
	})
}

func TestDamagedPageCutsCrashRecoveryShort(t *testing.T) {
	play(t, "ANY 1 (*)", func(f *fixture) {
		f.commit(f.n1)
		c := f.commit(f.n1)
		require.True(f, f.DamageWAL(f.n1))
		f.KillPostmaster(f.n1, 0)
		f.do(f.n1, func(db system.Postgres, ctx context.Context) error {
			control, _ := db.Control(ctx)
			conninfo, _ := db.ConfiguredConninfo(ctx)
			here, _ := db.CrashEnd(ctx, control)
			there, err := db.FlushedAt(ctx, conninfo.At("n2"), control.SystemIdentifier)
			if there != c.Position || here.End.LSN >= there.LSN {
				f.Errorf("found the ends %v and %v, expected the second at %v and the first before it", here.End,
					there, c.Position)
			}
			return err
		})
		f.StartByHand(f.n1)
		f.until("the crash recovery ends", func() bool { return f.AcceptsWrites(f.n1) })
		require.False(f, f.Holds(f.n1, c))
		require.True(f, f.Diverged(f.n2, f.n1))
	})
}

func TestLongCrashRecovery(t *testing.T) {
	play(t, "", func(f *fixture) {
		f.Load(f.n1, 600<<20)
		f.SetReplayRate(f.n1, 20<<20)
		f.KillBackend(f.n1)
		f.w.Run(5 * time.Second)
		_, err := ask(f, f.n1, system.Postgres.Connect)
		require.True(f, query.IsStartingUp(err), err)
		first := must(f, f.n1, noContext(system.Postgres.Replaying))
		f.w.Run(20 * time.Second)
		require.Greater(f, must(f, f.n1, noContext(system.Postgres.Replaying)), first)
		f.until("the crash recovery ends", func() bool { return f.AcceptsWrites(f.n1) })
		f.streams(f.n2, f.n1)
	})
}

func TestOrphansKeepAServerFromStarting(t *testing.T) {
	play(t, "", func(f *fixture) {
		must(f, f.n2, system.Postgres.HaltReceiver)
		f.KillPostmaster(f.n2, 0)
		require.Len(f, must(f, f.n2, noContext(system.Postgres.Processes)).Orphans, 1)
		f.StartByHand(f.n2)
		f.w.Run(time.Second)
		require.False(f, f.Running(f.n2))
		f.do(f.n2, system.Postgres.KillOrphans)
		f.StartByHand(f.n2)
		f.streams(f.n2, f.n1)
	})
}

func TestHungDisk(t *testing.T) {
	play(t, "", func(f *fixture) {
		f.n1.DataDisk.SetHung(true)
		require.Empty(f, f.status(f.n1).Waiters)
		require.False(f, f.commit(f.n1).Acknowledged)
		require.Len(f, f.status(f.n1).Waiters, 1)

		f.do(f.n1, func(db system.Postgres, ctx context.Context) error { return db.Shutdown(ctx, pg.Kill) })
		left := must(f, f.n1, noContext(system.Postgres.Processes))
		require.True(f, must(f, f.n1, noContext(func(db system.Postgres) (bool, error) {
			return db.OnlyKilled(left), nil
		})))
		f.n1.DataDisk.SetHung(false)
		require.False(f, must(f, f.n1, noContext(system.Postgres.Processes)).Running())
	})
}

func TestKindsOfConnectionError(t *testing.T) {
	play(t, "", func(f *fixture) {
		for denial, is := range []func(error) bool{
			TooManyConnections: query.IsTooManyConnections, BadAuth: query.IsAuth, NoAnswer: query.IsTimeout,
		} {
			f.Deny(f.n1, Denial(denial))
			_, err := ask(f, f.n1, system.Postgres.Connect)
			require.True(f, is == nil && err == nil || is(err), err)
		}
		f.SuspendPostmaster(f.n1, true)
		_, err := ask(f, f.n2, system.Postgres.FirstServer)
		require.True(f, query.IsTimeout(err), err)
		require.True(f, f.commit(f.n1).Acknowledged, "the sessions go on")
		f.n1.PowerOff()
		_, err = ask(f, f.n2, system.Postgres.FirstServer)
		require.True(f, query.IsTransient(err), err)
	})
}

func TestStopIsReportedOnce(t *testing.T) {
	var stops []Stop
	play(t, "", func(f *fixture) {
		f.do(f.n1, func(db system.Postgres, ctx context.Context) error {
			_ = db.Shutdown(ctx, pg.Fast)
			return db.Shutdown(ctx, pg.Immediate)
		})
		require.Len(f, stops, 1)
		require.True(f, stops[0].Healthy && stops[0].Primary)
		f.until("the shutdown ends", func() bool { return !f.Running(f.n1) })
		require.False(f, must(f, f.n1, noContext(system.Postgres.HasPidFile)))
	}, func(c *Config) { c.OnStop = func(s Stop) { stops = append(stops, s) } })
}
