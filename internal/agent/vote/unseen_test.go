package vote_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
)

func TestElectionsWithoutACommonVoterBeginDifferentTimelines(t *testing.T) {
	for rule, skips := range map[string]bool{"a:0": true, "a:2:b,c": true, "a:1:b,c": false} {
		record, err := election.ParseRecord("serial=5 timeline=2 node=a from=1@0/100 sync=" + rule)
		require.NoError(t, err)
		a, cluster := agenttest.New(nil)
		cluster.Configuration.NodeNames = []string{"a", "b", "c"}
		term, last := a.Voter.AllowForUnseen(t.Context(), candidate, []election.Vote{{Node: "a"}}, &record, 2)
		assert.Equal(t, skips, last > 2, "%s, without c", rule)
		assert.Equal(t, !record.Synchronous(), term > 0, "%s: stored votes limit the term", rule)

		cluster.Configuration.NodeNames, cluster.Failing = nil, context.DeadlineExceeded
		a.Req.Notify.Available = []string{"a", "b", "c"}
		_, withoutCIB := a.Voter.AllowForUnseen(t.Context(), candidate, []election.Vote{{Node: "a"}}, &record, 2)
		assert.Equal(t, last, withoutCIB, rule)
	}
}

// The record that c wrote before its promotion may have reached only a minority.
func TestAnOldPrimaryThatTheRecordLacksMayHaveBegunATimeline(t *testing.T) {
	record, err := election.ParseRecord("serial=5 timeline=2 node=a from=1@0/100 sync=a:0")
	require.NoError(t, err)
	for old, skips := range map[string]bool{"a": false, "c": true} {
		a, cluster := agenttest.New(nil)
		cluster.Configuration.NodeNames = []string{"a", "b", "c"}
		a.Req.Notify.Promoted, a.Req.Notify.Promote = []string{old}, []string{"b"}
		_, last := a.Voter.AllowForUnseen(t.Context(), candidate, nil, &record, 2)
		assert.Equal(t, skips, last > 2, old)
	}
}

func TestATermFromTheClockIsLaterAfterASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := agenttest.New(nil)
		first := a.Records.TermByClock()
		time.Sleep(time.Second)
		assert.Greater(t, a.Records.TermByClock(), first)
	})
}
