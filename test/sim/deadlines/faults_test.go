package deadlines

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/test/sim/machine"
)

// faults are states that the model of PostgreSQL leaves by itself, or never has.
type faults struct {
	ignored       []pg.ShutdownMode
	starting      bool // and refuses connections
	neverReady    bool
	neverPromotes bool
	replaying     bool // WAL whose end cannot be read
}

type faultyServer struct {
	system.Postgres
	faults
}

func (s faultyServer) Shutdown(ctx context.Context, mode pg.ShutdownMode) error {
	if slices.Contains(s.ignored, mode) {
		return nil
	}
	return s.Postgres.Shutdown(ctx, mode)
}

func (s faultyServer) Connect(ctx context.Context) (system.Conn, error) {
	if s.starting {
		return nil, &pgconn.PgError{Severity: "FATAL", Code: "57P03", Message: "the database system is starting up"}
	}
	return s.Postgres.Connect(ctx)
}

func (s faultyServer) PostmasterStatus() pg.PostmasterStatus {
	if s.neverReady {
		return pg.StatusStarting
	}
	return s.Postgres.PostmasterStatus()
}

// stuck servers show no startup process at work. The agent would leave that more time than one action has.
func (f faults) stuck() bool { return f.starting || f.neverReady || f.neverPromotes }

func (s faultyServer) Workers() ([]pg.Worker, error) {
	if s.stuck() {
		return nil, nil
	}
	return s.Postgres.Workers()
}

func (s faultyServer) Replaying() (string, error) {
	if s.stuck() {
		return "", nil
	}
	return s.Postgres.Replaying()
}

func (s faultyServer) Recovery() (pg.Recovery, error) {
	if s.stuck() {
		return pg.Recovery{}, nil
	}
	return s.Postgres.Recovery()
}

func (s faultyServer) Promote(ctx context.Context) error {
	if s.neverPromotes {
		return nil
	}
	return s.Postgres.Promote(ctx)
}

func (s faultyServer) ReplayedLocalWAL(ctx context.Context) (bool, error) {
	replayed, err := s.Postgres.ReplayedLocalWAL(ctx)
	return replayed && !s.replaying, err
}

func (s faultyServer) WALPosition(ctx context.Context) (datadir.WALPosition, error) {
	at, err := s.Postgres.WALPosition(ctx)
	if s.replaying {
		at.Complete, at.Read = false, false
	}
	return at, err
}

// slowCluster makes a call of each use of crm_node and of the private attributes, so that a test can delay it.
type slowCluster struct {
	system.Cluster
	caller *machine.Process
}

func (c slowCluster) NodeName(ctx context.Context) (string, error) {
	return c.caller.Node.Name, c.caller.Call(ctx, machine.Exec, "crm_node", "name")
}

func (c slowCluster) Members(ctx context.Context) ([]string, error) {
	return []string{"n1", "n2"}, c.caller.Call(ctx, machine.Exec, "crm_node", "members")
}

func (c slowCluster) Private(ctx context.Context, node, name string) (string, bool, error) {
	if err := c.caller.Call(ctx, machine.Exec, "attrd_updater", node+" "+name); err != nil {
		return "", false, err
	}
	return c.Cluster.Private(ctx, node, name)
}

func (c slowCluster) PrivateOfAll(ctx context.Context, name string) (map[string]string, error) {
	values := map[string]string{}
	for _, n := range c.caller.Node.World.Nodes {
		value, set, err := c.Private(ctx, n.Name, name)
		if err != nil {
			return nil, err
		}
		if set {
			values[n.Name] = value
		}
	}
	return values, nil
}

func (c slowCluster) SetPrivate(ctx context.Context, node, name, value string) error {
	if err := c.caller.Call(ctx, machine.Exec, "attrd_updater", node+" "+name+"="+value); err != nil {
		return err
	}
	return c.Cluster.SetPrivate(ctx, node, name, value)
}
