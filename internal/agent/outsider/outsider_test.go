package outsider

import (
	"context"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/wal"
)

type restoring struct {
	system.Postgres
	archive *archive
}

func (r restoring) OpenRestorer(context.Context) (system.Restorer, error) { return r.archive, nil }

func TestTheVoteAfterAFetchIsChecked(t *testing.T) {
	vote := func(serial uint64, end wal.LSN) election.Vote {
		return election.Vote{Serial: serial, Position: wal.Position{Timeline: 1, LSN: end}}
	}
	fetch := func(after election.Vote) error {
		f := Fetcher{
			DB:  restoring{archive: &archive{ends: []wal.LSN{5600}}},
			Log: ocf.NewLogger("pgsqlms", "pgsqld", nil, io.Discard, true),
		}
		job := election.Fetch{Outsiders: []string{"barman"}, Lineage: wal.History{Timeline: 1}}
		_, err := f.Fetch(t.Context(), job, vote(1, 5500), func() (election.Vote, error) { return after, nil })
		return err
	}
	require.NoError(t, fetch(vote(1, 5600)))
	require.ErrorContains(t, fetch(vote(1, 5599)), "found the end of this node's WAL")
	require.ErrorContains(t, fetch(vote(2, 5600)), "record has changed")
}

func TestAnotherHistoryOfTheSameTimelineIsRefused(t *testing.T) {
	job := election.Fetch{Lineage: wal.History{Timeline: 1}.After(2, 5400)}
	s := scan{archive: &archive{ends: []wal.LSN{5000}, history: 2}, job: job, own: wal.Position{Timeline: 1, LSN: 5400}}
	require.ErrorContains(t, s.run(t.Context()), "not that of the cluster's timeline")
}
