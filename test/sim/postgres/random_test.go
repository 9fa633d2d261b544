package postgres

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/test/sim/machine"
)

// Without a promotion and without damage, PostgreSQL by itself loses nothing and always finds together again.
func TestRandomFaultsLoseNothing(t *testing.T) {
	for seed := range uint64(60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			play(t, "ANY 1 (*)", func(f *fixture) {
				r := machine.NewRand(seed, "faults")
				var acknowledged []*Commit
				for range 150 {
					f.Commit(f.n1, func(c *Commit) {
						if c.Acknowledged {
							require.True(f, f.Holds(c.ConfirmedBy[0], c))
							acknowledged = append(acknowledged, c)
						}
					})
					f.disturb(r, machine.Pick(r, f.w.Nodes...))
					f.w.Run(r.Between(0, machine.Pick(r, time.Millisecond, 50*time.Millisecond, 2*time.Second)))
				}
				for _, n := range f.w.Nodes {
					f.mend(n)
				}
				f.w.Run(3 * time.Minute)
				for _, n := range f.w.Nodes {
					f.StartByHand(n)
				}
				f.until("n1 is the primary", func() bool { return f.AcceptsWrites(f.n1) })
				f.w.Run(3 * time.Minute)
				acknowledged = append(acknowledged, f.commit(f.n1))
				for _, n := range f.w.Nodes[1:] {
					f.do(n, func(db system.Postgres, ctx context.Context) error {
						_, err := db.RestartReceiver(ctx)
						return err
					})
					f.streams(n, f.n1)
					for _, c := range acknowledged {
						require.True(f, f.Holds(n, c))
					}
				}
			}, func(c *Config) { c.Archive, c.WALKeep = seed%2 == 0, 100<<30 })
		})
	}
}

func (f *fixture) mend(n *machine.Node) {
	n.Boot()
	n.Thaw()
	n.DataDisk.SetHung(false)
	f.cut(n, false)
	f.SuspendPostmaster(n, false)
	f.do(n, resume)
	f.do(n, system.Postgres.KillOrphans)
	f.StartByHand(n)
}

func (f *fixture) disturb(r *machine.Rand, n *machine.Node) {
	if !n.Running() || r.Chance(0.6) {
		f.mend(n)
		return
	}
	machine.Pick(r,
		n.PowerOff, n.Freeze,
		func() { n.DataDisk.SetHung(true) },
		func() { f.cut(n, true) },
		func() { f.KillPostmaster(n, r.Between(0, time.Second)) },
		func() { f.KillBackend(n) },
		func() { f.SuspendPostmaster(n, true) },
		func() { f.StopByHand(n, machine.Pick(r, pg.Fast, pg.Immediate, pg.Kill)) },
		func() { f.Load(n, r.Uint64N(100<<20)) },
		func() { f.SetLag(n, r.Between(0, 20*time.Millisecond)) },
		func() { _, _ = ask(f, n, system.Postgres.HaltReceiver) },
		func() { _, _ = ask(f, n, system.Postgres.AskPrimaryOrUseFiles) },
	)()
}

func TestCommitsInARow(t *testing.T) {
	play(t, "ANY 2 (*)", func(f *fixture) {
		count := 0
		var next func(*Commit)
		next = func(c *Commit) {
			if count++; c.Acknowledged && count < 10000 {
				f.Commit(f.n1, next)
			}
		}
		f.Commit(f.n1, next)
		f.until("all are acknowledged", func() bool { return count == 10000 })
	})
}
