package survey

import (
	"context"
	"maps"
	"sync"
	"time"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/sys/runner"
)

// Bounded calls ask with a context that expires after wait.
func Bounded[T any](ctx context.Context, wait time.Duration, ask func(context.Context) (T, error)) (T, error) {
	ctx, cancel := runner.WithTimeout(ctx, wait)
	defer cancel()
	return ask(ctx)
}

// OfEach calls ask for all nodes concurrently, and returns the results by node.
func OfEach[T any](nodes []string, ask func(node string) T) map[string]T {
	answers := make([]T, len(nodes))
	var asked sync.WaitGroup
	for n, node := range nodes {
		asked.Go(func() { answers[n] = ask(node) })
	}
	asked.Wait()
	all := map[string]T{}
	for n, node := range nodes {
		all[node] = answers[n]
	}
	return all
}

// AskVotes reads the ballots of the online nodes from the local attrd into f.Votes.
func (s Surveyor) AskVotes(ctx context.Context, f *Survey) {
	ballots, err := s.PrivateAttribute(ctx, crm.BallotAttribute(f.Resource.Name))
	maps.DeleteFunc(ballots, func(name, _ string) bool {
		node, _ := f.State.Node(name)
		return !node.Online || node.Remote
	})
	f.Votes = maybe.Of(ballots, err)
}

// AskWaits asks each instance that has answered what a shutdown or a promotion there would wait for.
func (s *Survey) AskWaits(ctx context.Context) map[string]maybe.Result[query.Waits] {
	if s.Instance.Instance == nil {
		return nil
	}
	local, cancelLocal := runner.WithTimeout(ctx, NeighbourWait+pg.RestoreTimeout)
	defer cancelLocal()
	ctx, cancel := runner.WithTimeout(ctx, NeighbourWait)
	defer cancel()
	var nodes []string
	if s.Local.OK() {
		nodes = append(nodes, s.Node)
	}
	conninfo, err := s.PrimaryConninfo(ctx)
	for node, other := range s.Others {
		if other.OK() {
			nodes = append(nodes, node)
		}
	}
	return OfEach(nodes, func(node string) maybe.Result[query.Waits] {
		switch {
		case node == s.Node:
			return maybe.Of(Query(local, s.Instance, (*pg.Instance).Waits))
		case err != nil:
			return maybe.Failed[query.Waits](err)
		}
		return maybe.Of(QueryAt(ctx, s.Instance, (*pg.Instance).WaitsAt, conninfo.At(node)))
	})
}

// PrimaryConninfo returns this node's primary_conninfo. An empty one is an error.
func (s *Survey) PrimaryConninfo(ctx context.Context) (pg.Conninfo, error) {
	c, err := Query(ctx, s.Instance, (*pg.Instance).Conninfo)
	if err == nil && c.Empty() {
		err = ErrNoConninfo
	}
	return c, err
}

// DCClockAhead returns how far the DC's clock is ahead of this node's. It returns 0 if this node is the DC, or
// PostgreSQL on the DC cannot be queried.
func (s *Survey) DCClockAhead(ctx context.Context) time.Duration {
	if other, asked := s.Others[s.State.DC]; !asked || !other.OK() { // Others never contains this node
		return 0
	}
	ctx, cancel := runner.WithTimeout(ctx, NeighbourWait)
	defer cancel()
	conninfo, err := Query(ctx, s.Instance, (*pg.Instance).Conninfo)
	if err != nil {
		return 0
	}
	there, err := QueryAt(ctx, s.Instance, (*pg.Instance).CheckupAt, conninfo.At(s.State.DC))
	if err != nil {
		return 0
	}
	return there.Ahead
}
