package vote_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// A node that cannot vote may have more WAL than the winner, and must not connect to it before a comparison.
func TestANodeThatCannotVoteStaysHalted(t *testing.T) {
	a, cluster := agenttest.WithoutServer(t)
	a.Req.Notify = ocf.Notification{Active: []string{"b", "c"}, Unpromoted: []string{"b", "c"}, Promote: []string{"c"}}
	cluster.Failing = errors.New("busy")
	require.ErrorContains(t, a.Voter.BeforePromote(t.Context()), "this node cannot vote")
	_, bound := a.Receiver.Current()
	require.True(t, bound)
}

// slowOnce is a cluster whose first read of the record times out.
type slowOnce struct {
	system.Cluster
	reads *int
}

func (c slowOnce) Property(ctx context.Context, resource string) (string, bool, error) {
	if *c.reads++; *c.reads == 1 {
		return "", false, context.DeadlineExceeded
	}
	return c.Cluster.Property(ctx, resource)
}

// runningStandby is an instance that knows where its WAL ends.
type runningStandby struct{ system.Postgres }

func (runningStandby) WALPosition(context.Context) (datadir.WALPosition, error) {
	end := wal.Position{Timeline: 1, LSN: 0x200}
	return datadir.WALPosition{End: end, Replayed: end, Read: true}, nil
}

// The standby still streams from the old primary, so its next monitor ends its candidacy.
func TestAVoteForPAFStaysWhenItHasReplacedAnUnpromptedVote(t *testing.T) {
	a, cluster := agenttest.WithoutServer(t)
	a.Req.Notify = ocf.Notification{
		Active: []string{"a", "b", "c"}, Promoted: []string{"a"}, Unpromoted: []string{"b", "c"},
		Demote: []string{"a"}, Promote: []string{"c"},
	}
	a.DB = runningStandby{a.DB}
	a.Wire()
	a.Ballots.NoteUnpromptedVote()
	require.NoError(t, a.Ballots.VoteForPAF(t.Context(), "b"))
	a.Ballots.EndCandidacy(t.Context())
	require.Equal(t, "1#512", cluster.Attributes["b lsn_location-pgsqld"])
}

// After a reload Pacemaker promotes the running primary again. A standby that was just started has no record to
// recognize that by.
func TestOneSlowReadKeepsNoReceiverHaltedBesideTheLastPrimary(t *testing.T) {
	a, cluster := agenttest.WithoutServer(t)
	a.Req.Notify = ocf.Notification{Active: []string{"b", "c"}, Unpromoted: []string{"b", "c"}, Promote: []string{"c"}}
	cluster.Record = "serial=1 timeline=1 node=c sync=c:0"
	a.Cluster, a.DB = slowOnce{a.Cluster, new(int)}, runningStandby{a.DB}
	a.Wire()
	require.NoError(t, a.Voter.BeforePromote(t.Context()))
	_, halted := a.Receiver.Current()
	require.False(t, halted)
}
