package record_test

import (
	"bytes"
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

func TestWhatIsAnUnwrittenPromotion(t *testing.T) {
	for name, c := range map[string]struct {
		change func(stored *election.Record)
		want   bool
	}{
		"its own":            {func(*election.Record) {}, true},
		"another node's":     {func(r *election.Record) { r.Next[0].Rule = election.Rule{Primary: "c"} }, false},
		"one that has ended": {func(r *election.Record) { *r = r.Promoted("b", r.History, r.Next[0].Rule) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			a, _, next := agenttest.BeforePromotion(t)
			c.change(&next)
			require.True(t, a.Records.StoreUnwritten(t.Context(), next))
			a.Next()
			assert.Equal(t, c.want, a.Records.HasUnwrittenPromotion())
		})
	}
}

// A primary's monitor does not take the record from its cache then, and does not warn of an older CIB.
func TestReconcileWritesAnUnwrittenPromotion(t *testing.T) {
	for name, c := range map[string]struct {
		mode   string
		quorum bool
		raised int
	}{"a fixed list": {"", true, 0}, "a managed list": {metadata.SyncStrict, true, 1},
		"in a minority": {metadata.SyncStrict, false, 0}} {
		t.Run(name, func(t *testing.T) {
			a, cluster, next := agenttest.BeforePromotion(t)
			cluster.ClusterState.Quorum = c.quorum
			var log bytes.Buffer
			a.Conf.Sync, a.Log = c.mode, ocf.NewLogger("pgsqlms", "pgsqld", nil, &log, true)
			a.Records.CIBChanged() // only a later change counts
			require.True(t, a.Records.StoreUnwritten(t.Context(), next))
			require.Equal(t, agenttest.RecordOfA, cluster.Record)
			a.Next()
			read, err := a.Records.ReconcileIfChanged(t.Context())
			require.NoError(t, err)
			assert.Equal(t, next.String(), read.String())
			assert.Equal(t, next.String(), cluster.Record)
			assert.Equal(t, c.raised, cluster.Preferred)
			assert.NotContains(t, log.String(), "WARNING")
			a.Killed()
			assert.False(t, a.Records.HasUnwrittenPromotion())
		})
	}
}

func TestReadReturnsTheLaterRecordAndWritesNothing(t *testing.T) {
	const later = "serial=5 timeline=3 node=c from=2@0/1F4,1@0/100 sync=c:1:a,b"
	a, cluster, next := agenttest.BeforePromotion(t)
	require.True(t, a.Records.StoreUnwritten(t.Context(), next))
	stored, seen := a.Records.Stored(), a.Records.LastSeen()
	for inCIB, serial := range map[string]uint64{agenttest.RecordOfA: next.Serial, later: 5, "": 0} {
		cluster.Record = inCIB
		read, err := a.Records.Read(t.Context())
		require.NoError(t, err)
		assert.Equal(t, serial, read.Version().Serial)
		assert.Equal(t, inCIB, cluster.Record)
		assert.Equal(t, stored, a.Records.Stored())
		assert.Equal(t, seen, a.Records.LastSeen())
	}
}

// readOnly is a cluster whose record cannot be written.
type readOnly struct{ *agenttest.FakeCluster }

func (readOnly) SetProperty(context.Context, string, string) error {
	return errors.New("the CIB is busy")
}

func TestAnUnwrittenPromotionIsWrittenAfterAFailure(t *testing.T) {
	a, cluster, next := agenttest.BeforePromotion(t)
	require.True(t, a.Records.StoreUnwritten(t.Context(), next))
	a.Cluster = readOnly{cluster}
	a.Next()
	require.NoError(t, a.Records.Refresh(t.Context()))
	a.Cluster = cluster
	a.Next()
	require.True(t, a.Records.HasUnwrittenPromotion())
	require.NoError(t, a.Records.Refresh(t.Context()))
	assert.Equal(t, next.String(), cluster.Record)
}

func TestAnUnwrittenPromotionReplacesNoLaterRecord(t *testing.T) {
	const later = "serial=5 timeline=3 node=c from=2@0/1F4,1@0/100 sync=c:1:a,b"
	a, cluster, next := agenttest.BeforePromotion(t)
	require.True(t, a.Records.StoreUnwritten(t.Context(), next))
	cluster.Record = later
	require.NoError(t, a.Records.Refresh(t.Context()))
	assert.Equal(t, later, cluster.Record)
	assert.False(t, a.Records.HasUnwrittenPromotion())
}

func TestNothingIsKnownAtAVoteAfterAFailedRead(t *testing.T) {
	a, cluster, _ := agenttest.BeforePromotion(t)
	for _, failure := range []error{nil, errors.New("attrd is away")} {
		cluster.Failing = failure
		stored, err := a.Records.StoreVote(t.Context(), a.Records.Stored().Record, "b")
		require.NoError(t, err)
		assert.Equal(t, failure != nil, stored.Known == nil, "%v", failure)
	}
}

func TestTheNextMonitorRepeatsARestoreThatWasLost(t *testing.T) {
	const later = "serial=5 timeline=3 node=c from=2@0/1F4,1@0/100 sync=c:1:a,b"
	a, cluster, _ := agenttest.BeforePromotion(t)
	cluster.Record = later
	require.NoError(t, a.Records.Refresh(t.Context()))
	a.Records.Expire()
	for range 2 {
		cluster.Record = agenttest.RecordOfA
		_, err := a.Records.ReconcileIfChanged(t.Context())
		require.NoError(t, err)
		require.Equal(t, later, cluster.Record)
	}
}
