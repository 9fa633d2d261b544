package survey

import (
	"context"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/settings"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/runner"
)

// Wanted returns the settings that all nodes should have.
func (s *Survey) Wanted() (settings.List, error) {
	return settings.Parse(Parameters(s.Resource).Settings)
}

// AskConfigurations reads the settings and the pg_hba.conf rules of each instance that has answered.
func (s *Survey) AskConfigurations(ctx context.Context) map[string]maybe.Result[settings.Snapshot] {
	return AskEachInstance(ctx, s, settings.Read)
}

// AskEachInstance connects to each instance that has answered, and returns what read finds there, by node.
func AskEachInstance[T any](
	ctx context.Context, s *Survey, read func(context.Context, *query.Conn) (T, error),
) map[string]maybe.Result[T] {
	if s.Instance.Instance == nil {
		return nil
	}
	ctx, cancel := runner.WithTimeout(ctx, CheckWait)
	defer cancel()
	var nodes []string
	for _, node := range s.NodeNames() {
		if s.ReportOf(node) != nil {
			nodes = append(nodes, node)
		}
	}
	conninfo, err := s.PrimaryConninfo(ctx)
	connect := func(of *pg.Instance, node string) (*query.Conn, error) {
		switch {
		case node == s.Node:
			return of.Connect(ctx)
		case err != nil:
			return nil, err
		}
		return of.ConnectRemote(ctx, conninfo.At(node))
	}
	return OfEach(nodes, func(node string) maybe.Result[T] {
		return maybe.Of(Ask(ctx, s.Instance, func(of *pg.Instance) (nothing T, _ error) {
			conn, err := connect(of, node)
			if err != nil {
				return nothing, err
			}
			defer conn.Close()
			return read(ctx, conn)
		}))
	})
}

// Snapshots returns those of Configurations that were read: of the given nodes, or of all.
func (s *Survey) Snapshots(nodes ...string) settings.Snapshots {
	if len(nodes) == 0 {
		nodes = s.NodeNames()
	}
	all := settings.Snapshots{}
	for _, node := range nodes {
		if snapshot, err := s.Configurations[node].Get(); err == nil {
			all[node] = snapshot
		}
	}
	return all
}

// AskVersions returns this program's version on the nodes that have published one.
func (s Surveyor) AskVersions(ctx context.Context, f Survey) maybe.Result[map[string]string] {
	return maybe.Of(s.PrivateAttribute(ctx, crm.VersionAttribute(f.Resource.Name)))
}

// CheckWait limits the queries that follow the survey. A healthy cluster needs a tenth of it.
const CheckWait = 3 * time.Second

// Checkup is an instance's report of its settings, slots and clock.
type Checkup struct {
	query.Checkup
	Err error
}

// ReplicationTest is the result of a replication connection: the server's system identifier, or an error.
type ReplicationTest struct {
	System string
	Err    error
}
