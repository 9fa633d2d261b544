package postgres

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

func TestCommitWaitsByTheList(t *testing.T) {
	for names, withoutN2 := range map[string]bool{
		"": true, "n2": false, "n3, n2": true, `FIRST 1 ("n2", "n3")`: false, "ANY 1 (n2,n3)": true,
		"any 2 (n2, n3)": false, "2 (*)": false, "ANY 1 (*)": true, "N3": true,
	} {
		t.Run(names, func(t *testing.T) {
			play(t, names, func(f *fixture) {
				c := f.commit(f.n1)
				require.True(f, c.Acknowledged)
				require.Equal(f, names != "", c.Synchronous)

				f.cut(f.n2, true)
				c = f.commit(f.n1)
				require.Equal(f, withoutN2, c.Acknowledged)
				require.False(f, f.Holds(f.n2, c))

				f.cut(f.n2, false)
				f.until("the commit is sent again", func() bool { return c.Acknowledged && f.Holds(f.n2, c) })
			})
		})
	}
}

func TestReloadReleasesWaiters(t *testing.T) {
	for _, names := range []string{"", "n3"} {
		play(t, "n2", func(f *fixture) {
			f.cut(f.n2, true)
			c := f.commit(f.n1)
			require.False(f, c.Acknowledged)
			f.inSession(f.n1, func(conn system.Conn, ctx context.Context) error {
				return conn.ChangeSetting(ctx, standbyNames, names)
			})
			f.w.Run(10 * time.Millisecond) // until the WAL senders have noticed it
			require.True(f, c.Acknowledged)
			require.Equal(f, names != "", c.Synchronous)
		})
	}
}

func TestHaltedReceiverConfirmsNothing(t *testing.T) {
	play(t, "n2", func(f *fixture) {
		require.True(f, must(f, f.n2, system.Postgres.HaltReceiver))
		require.Empty(f, must(f, f.n2, noContext(system.Postgres.UnreadSender)))
		c := f.commit(f.n1)
		require.False(f, c.Acknowledged)
		require.True(f, f.ReceiverHalted(f.n2))
		require.True(f, f.status(f.n2).Streams(), "PostgreSQL does not notice")
		require.Equal(f, "vip:5432", must(f, f.n2, noContext(system.Postgres.UnreadSender)))

		f.KillPostmaster(f.n1, 0)
		f.w.Run(time.Second)
		require.Empty(f, must(f, f.n2, noContext(system.Postgres.UnreadSender)), "the connection is closed")
		f.do(f.n2, resume)
		f.w.Run(time.Second)
		require.False(f, f.Holds(f.n2, c), "it exits without reading")
	})
}

func TestPromotionWaitsForAHaltedReceiver(t *testing.T) {
	play(t, "", func(f *fixture) {
		must(f, f.n2, system.Postgres.HaltReceiver)
		f.do(f.n2, system.Postgres.Promote)
		f.w.Run(time.Second)
		require.True(f, must(f, f.n2, noContext(system.Postgres.PromotionSignalled)))
		require.True(f, must(f, f.n2, system.Postgres.Promoting))
		f.do(f.n2, resume)
		f.until("the promotion ends", func() bool { return f.AcceptsWrites(f.n2) })
	})
}

func TestStandbyFollowsPastASkippedTimeline(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"virtual IP": func(*Config) {}, "host list": func(c *Config) { c.VIP = nil },
	} {
		t.Run(name, func(t *testing.T) {
			play(t, "ANY 1 (*)", func(f *fixture) {
				f.commit(f.n1)
				f.n1.PowerOff()
				f.do(f.n2, func(db system.Postgres, ctx context.Context) error { return db.SkipTimeline(ctx, 2) })
				f.promote(f.n2)
				require.Equal(f, wal.Timeline(3), f.End(f.n2).Timeline)
				f.streams(f.n3, f.n2)
				require.True(f, f.commit(f.n2).Acknowledged)
			}, change)
		})
	}
}

// diverge leaves n3 with commits that the new primary n2 lacks.
func (f *fixture) diverge() {
	f.cut(f.n2, true)
	for range 5 {
		f.commit(f.n1)
	}
	f.n1.PowerOff()
	f.cut(f.n2, false)
	f.promote(f.n2)
}

func TestDivergedStandbyConfirmsByItsFirstReport(t *testing.T) {
	play(t, "ANY 1 (*)", func(f *fixture) {
		f.diverge()
		c := f.commit(f.n2)
		f.until("n3 connects", func() bool { return c.Acknowledged })
		require.False(f, f.Holds(f.n3, c))
		require.Same(f, f.n3, c.ConfirmedBy[0])
		require.Equal(f, wal.Timeline(1), f.End(f.n3).Timeline)
		require.EqualValues(f, 5*commitSize, must(f, f.n3, system.Postgres.AskPrimary).Divergence.Bytes)

		f.stop(f.n3)
		f.StartByHand(f.n3)
		f.w.Run(time.Second)
		require.False(f, f.Running(f.n3), "the new timeline does not contain its minimum recovery point")

		require.NoError(f, f.Rewind(f.n3, f.n2))
		f.StartByHand(f.n3)
		f.streams(f.n3, f.n2)
		require.True(f, f.Holds(f.n3, c))
	})
}

func TestDivergedStandbyConfirmsNothingOfTheNextSegment(t *testing.T) {
	play(t, "ANY 1 (*)", func(f *fixture) {
		f.diverge()
		f.inSession(f.n2, system.Conn.SwitchSegmentIfSynchronous)
		c := f.commit(f.n2)
		f.w.Run(time.Minute)
		require.False(f, c.Acknowledged)
	})
}

func TestDemotedPrimaryCascades(t *testing.T) {
	play(t, "", func(f *fixture) {
		f.stop(f.n1)
		f.do(f.n1, system.Postgres.SetStandby)
		f.StartByHand(f.n1)
		f.streams(f.n3, f.n1)
		require.True(f, must(f, f.n3, func(db system.Postgres, ctx context.Context) (bool, error) {
			return db.SenderIsStandby(ctx, "vip:5432")
		}))
		f.promote(f.n2)
		f.streams(f.n3, f.n2)
		f.streams(f.n1, f.n2)
	})
}

func TestSlotKeepsWAL(t *testing.T) {
	for _, slot := range []bool{false, true} {
		play(t, "", func(f *fixture) {
			f.stop(f.n3)
			if slot {
				f.inSession(f.n1, func(c system.Conn, ctx context.Context) error {
					return c.MakeSlot(ctx, "pgsqlms_n3")
				})
			}
			f.Load(f.n1, 2<<30)
			f.inSession(f.n1, system.Conn.Checkpoint)
			require.Equal(f, !slot, f.LacksWAL(f.n3, f.n1))
			f.StartByHand(f.n3)
			f.until("n3 is up", func() bool { return f.Healthy(f.n3) })
			if slot {
				f.streams(f.n3, f.n1)
			} else {
				require.Equal(f, query.CauseRemoved, must(f, f.n3, system.Postgres.AskPrimary).Cause)
			}
		})
	}
}

func TestACrashSetsASlotBackToTheLastCheckpoint(t *testing.T) {
	play(t, "", func(f *fixture) {
		const name = "pgsqlms_n3"
		advance := func() wal.LSN {
			to := f.commit(f.n1).Position.LSN
			f.inSession(f.n1, func(c system.Conn, ctx context.Context) error { return c.AdvanceSlot(ctx, name, to) })
			return f.on(f.n1).data.slots[name].restart
		}
		f.inSession(f.n1, func(c system.Conn, ctx context.Context) error { return c.MakeSlot(ctx, name) })
		saved := advance()
		f.inSession(f.n1, system.Conn.Checkpoint)
		require.Greater(f, advance(), saved)
		f.KillBackend(f.n1)
		f.w.Run(time.Second)
		require.Equal(f, saved, f.on(f.n1).data.slots[name].restart)
	})
}

func TestOnlyThePrimaryArchives(t *testing.T) {
	play(t, "", func(f *fixture) {
		files := noContext(func(db system.Postgres) ([]datadir.WALFile, error) {
			return db.WALFiles(wal.History{Timeline: 1})
		})
		const name = "000000010000000000000002"
		f.SetArchiveDown(true)
		f.inSession(f.n1, system.Conn.SwitchSegment)
		f.w.Run(5 * time.Second)
		require.Equal(f, []datadir.WALFile{{Name: name, Mark: datadir.ArchiveReady}}, must(f, f.n1, files))
		require.Equal(f, []datadir.WALFile{{Name: name, Mark: datadir.ArchiveDone}}, must(f, f.n2, files))
		f.SetArchiveDown(false)
		f.until("the archiver tries again", func() bool { return f.archive[name] })
	}, func(c *Config) { c.Archive = true })
}
