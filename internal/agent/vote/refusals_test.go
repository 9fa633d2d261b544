package vote_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/vote/ballot"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/metadata"
)

func TestNoPromotionByHandOfAStandbyThatStreams(t *testing.T) {
	a, _ := agenttest.New(nil)
	a.UseRequest(ocf.ParseRequest([]string{"promote"}, nil, time.Now()))
	status := query.Status{InRecovery: true}
	require.NoError(t, a.Voter.Approve(t.Context(), status))
	status.Receiver = &query.Receiver{Status: "streaming"}
	require.ErrorContains(t, a.Voter.Approve(t.Context(), status), "would make a second one")
}

func TestAnUnreadableRecordRefusesAPromotion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetcher(t, "a:1:b,c", "1#500", "d")
		f.cluster.Record = "serial=x"
		require.ErrorIs(t, f.prepare(t), election.ErrRecord)
	})
}

func TestNoVoteThatTheDiskHasNotStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, full := newFetcher(t, "a:1:b,c", "1#500", "d"), errors.New("no space left")
		f.Conf.Sync = metadata.SyncPrefer
		f.Disk.(*agenttest.FakeDisk).Fail(full)
		_, err := f.Ballots.OwnVote(t.Context(), "b")
		require.ErrorIs(t, err, full)
	})
}

// unreadWAL is a restarted standby whose files may have more WAL than it has replayed.
type unreadWAL struct{ *fetcher }

func (u unreadWAL) WALPosition(ctx context.Context) (datadir.WALPosition, error) {
	held, err := u.fetcher.WALPosition(ctx)
	held.Read = false
	return held, err
}

func TestNoVoteBeforeTheEndOfTheWALIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFetcher(t, "a:1:b,c", "1#500", "d")
		f.DB = unreadWAL{f}
		f.Wire()
		_, err := f.Ballots.OwnVote(t.Context(), "b")
		require.ErrorIs(t, err, ballot.ErrReplaying)
	})
}

func TestAPermitIsForOnePosition(t *testing.T) {
	for confirmed, nominated := range map[wal.LSN]bool{500: true, 600: false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFetcher(t, "a:1:b,c", "", "d")
			own, err := f.Ballots.OwnVote(t.Context(), "b")
			require.NoError(t, err)
			v := election.Vacancy{
				Members: []string{"b"}, Votes: []election.Vote{own.Vote}, Record: own.Record, Guard: true,
			}
			permit := election.Permit{
				Serial: 1, LSN: confirmed, Until: time.Now().Add(time.Hour).Unix(), Members: v.Members,
			}
			f.cluster.Attributes["b "+crm.PermitAttribute("pgsqld")] = permit.String()
			_, err = f.Voter.NominateAmong(t.Context(), v, nil)
			require.NoError(t, err)
			require.Equal(t, nominated, f.cluster.ScoreOf["b"] > 0, "a permit for %s", confirmed)
		})
	}
}
