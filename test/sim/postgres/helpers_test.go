package postgres

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/test/sim/machine"
)

// fixture is three running nodes, of which n1 is the primary and has the virtual IP.
type fixture struct {
	*testing.T
	*Cluster
	w               *machine.World
	n1, n2, n3, vip *machine.Node
}

func play(t *testing.T, names string, test func(*fixture), changes ...func(*Config)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := machine.New(1, 3)
		w.Verbose = true
		defer w.Close()
		f := &fixture{T: t, w: w, n1: w.Nodes[0], n2: w.Nodes[1], n3: w.Nodes[2], vip: w.Nodes[0]}
		config := Config{
			SynchronousStandbyNames: func(*machine.Node) string { return names },
			VIP:                     func(*machine.Node) *machine.Node { return f.vip },
		}
		for _, change := range changes {
			change(&config)
		}
		f.Cluster = New(w, config)
		t.Cleanup(func() {
			for _, e := range w.Entries {
				if t.Failed() {
					t.Log(e)
				}
			}
		})
		for _, n := range w.Nodes {
			n.Boot()
			f.StartByHand(n)
		}
		f.streams(f.n2, f.n1)
		f.streams(f.n3, f.n1)
		w.Run(time.Second)
		test(f)
	})
}

func (f *fixture) until(what string, done func() bool) {
	f.Helper()
	require.True(f, f.w.RunUntil(3*time.Minute, done), what)
}

func (f *fixture) streams(n, from *machine.Node) {
	f.Helper()
	f.until(n.Name+" streams from "+from.Name, func() bool {
		return f.StreamsFrom(n) == from && f.End(n) == f.End(from)
	})
}

// commit returns a commit after it has had a second to be acknowledged.
func (f *fixture) commit(n *machine.Node) *Commit {
	f.Helper()
	c := f.Commit(n, func(*Commit) {})
	require.NotNil(f, c, "%s accepts writes", n.Name)
	f.w.Run(time.Second)
	return c
}

func (f *fixture) cut(n *machine.Node, cut bool) { f.w.Data.SetCut([]*machine.Node{n}, f.w.Nodes, cut) }

func (f *fixture) promote(n *machine.Node) {
	f.Helper()
	require.True(f, f.PromoteByHand(n))
	f.until("the promotion ends", func() bool { return f.AcceptsWrites(n) })
	f.vip = n
}

func (f *fixture) stop(n *machine.Node) {
	f.Helper()
	f.StopByHand(n, pg.Fast)
	f.until("the shutdown ends", func() bool { return !f.Running(n) })
}

// ask runs a process that calls the interface once, with five seconds for it.
func ask[T any](
	f *fixture, n *machine.Node, call func(system.Postgres, context.Context) (T, error),
) (result T, err error) {
	f.Helper()
	p := n.Start("test", func(p *machine.Process) int {
		ctx, cancel := context.WithTimeout(p.Context(), 5*time.Second)
		defer cancel()
		result, err = call(f.Open(p)(pg.Config{PGData: "/data"}), ctx)
		return 0
	})
	f.until("the process ends", func() bool { return !p.Alive() })
	return result, err
}

func must[T any](f *fixture, n *machine.Node, call func(system.Postgres, context.Context) (T, error)) T {
	f.Helper()
	result, err := ask(f, n, call)
	require.NoError(f, err)
	return result
}

func (f *fixture) do(n *machine.Node, call func(system.Postgres, context.Context) error) {
	f.Helper()
	must(f, n, func(db system.Postgres, ctx context.Context) (bool, error) { return true, call(db, ctx) })
}

func (f *fixture) inSession(n *machine.Node, call func(system.Conn, context.Context) error) {
	f.Helper()
	f.do(n, func(db system.Postgres, ctx context.Context) error {
		conn, err := db.Connect(ctx)
		if err != nil {
			return err
		}
		return call(conn, ctx)
	})
}

func (f *fixture) status(n *machine.Node) (status query.Status) {
	f.Helper()
	f.inSession(n, func(c system.Conn, ctx context.Context) (err error) { status, err = c.Status(ctx); return err })
	return status
}

// noContext adapts a method that takes none.
func noContext[T any](call func(system.Postgres) (T, error)) func(system.Postgres, context.Context) (T, error) {
	return func(db system.Postgres, _ context.Context) (T, error) { return call(db) }
}

var resume = func(db system.Postgres, _ context.Context) error { return db.ResumeReceiver() }
