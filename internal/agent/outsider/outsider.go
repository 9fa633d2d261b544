package outsider

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/peers"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/background"
)

// Fetcher reaches the outsiders' WAL for this node.
type Fetcher struct {
	action.Env
	State    state.Section[State]
	Launcher *background.Launcher
	Dir      *state.Dir
	Nodes    *peers.TopologyReader
}

// Declared returns the parameter sync_outsiders without the names of nodes, whose votes nothing stands in for.
func (f *Fetcher) Declared(ctx context.Context) ([]string, error) {
	if len(f.Conf.SyncOutsiders) == 0 || !f.Conf.SyncGuard {
		return nil, nil
	}
	t, err := f.Nodes.Recent(ctx)
	if len(t) == 0 {
		return nil, err
	}
	var names []string
	for _, n := range t {
		names = append(names, n.Name)
	}
	return election.OutsidersOf(f.Conf.SyncOutsiders, names), nil
}

// fetchShare is the share of a promotion's remaining time in which the outsiders' WAL is fetched.
const fetchShare = 0.5

// Fetch adds to pg_wal all that the outsiders have beyond this node's vote. replay has that replayed, and returns the
// new vote, which Fetch checks and returns. What was fetched before an error stays.
func (f *Fetcher) Fetch(
	ctx context.Context, job election.Fetch, before election.Vote, replay func() (election.Vote, error),
) (election.Vote, error) {
	ctx, cancel := timing.Part(ctx, fetchShare)
	defer cancel()
	for t := before.Position.Timeline + 1; t < job.Lineage.Timeline; t++ {
		// PostgreSQL finds no timeline beyond a gap in the numbers
		if job.Lineage.IsAncestor(t) {
			continue
		}
		if err := f.DB.SkipTimeline(ctx, t); err != nil {
			return before, err
		}
	}
	end, err := f.scan(ctx, &scan{job: job, own: before.Position, keep: true})
	if err != nil {
		return before, err
	}
	after, err := replay()
	switch {
	case err != nil:
		return before, err
	case after.Serial != before.Serial:
		return before, errors.New("the cluster's record has changed meanwhile")
	case after.Position.LSN < end:
		return before, fmt.Errorf("found the end of this node's WAL at %s, expected %s", after.Position.LSN, end)
	}
	f.Log.Infof("this node holds all of %s: up to %s", job.Subject(), action.FormatPosition(after.Position))
	return after, nil
}

func (f *Fetcher) scan(ctx context.Context, s *scan) (end wal.LSN, err error) {
	if s.archive, err = f.DB.OpenRestorer(ctx); err == nil {
		err = s.run(ctx)
	}
	return s.end, err
}
