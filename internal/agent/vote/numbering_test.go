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
	"pgsqlms/internal/pg/wal"
)

func TestElectionsWithoutACommonVoterBeginDifferentTimelines(t *testing.T) {
	for rule, skips := range map[string]bool{"a:0": true, "a:2:b,c": true, "a:1:b,c": false} {
		record, err := election.ParseRecord("serial=5 timeline=2 node=a from=1@0/100 sync=" + rule)
		require.NoError(t, err)
		a, cluster := agenttest.New(nil)
		cluster.Configuration.NodeNames = []string{"a", "b", "c"}
		term, last := a.Voter.ChooseNumbers(t.Context(), candidate, []election.Vote{{Node: "a"}}, &record)
		assert.Equal(t, skips, last > 2, "%s, without c", rule)
		assert.Equal(t, !record.Synchronous(), term > 0, "%s: stored votes limit the term", rule)

		cluster.Configuration.NodeNames, cluster.Failing = nil, context.DeadlineExceeded
		a.Req.Notify.Available = []string{"a", "b", "c"}
		_, withoutCIB := a.Voter.ChooseNumbers(t.Context(), candidate, []election.Vote{{Node: "a"}}, &record)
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
		_, last := a.Voter.ChooseNumbers(t.Context(), candidate, nil, &record)
		assert.Equal(t, skips, last > 2, old)
	}
}

// c may have skipped to a number of its own, which no estimate from the votes would reach.
func TestAStoredVoteForAnAbsentNodeLeadsToATimelineOfOnesOwn(t *testing.T) {
	record, err := election.ParseRecord("serial=5 timeline=2 node=a from=1@0/100 sync=a:1:b,c")
	require.NoError(t, err)
	for votedFor, begins := range map[string]wal.Timeline{"b": 3, "c": 7} {
		a, cluster := agenttest.New(nil)
		cluster.Configuration.NodeNames = []string{"a", "b", "c"}
		a.Req.Notify.Promoted, a.Req.Notify.Promote = []string{"a"}, []string{"b"}
		voter := election.Vote{
			Node: "a", StoredSummary: &election.StoredSummary{VotedFor: election.CandidateTerms{votedFor: 1}},
		}
		term, last := a.Voter.ChooseNumbers(t.Context(), candidate, []election.Vote{voter}, &record)
		assert.Equal(t, begins, last+1, votedFor)
		assert.Zero(t, term)
	}
}

// b is in no doubt, and skips numbers for its term. Later a, which knows nothing of that, may be elected by its own
// vote.
func TestAPromotionThatSkipsANumberBeginsOneOfItsOwn(t *testing.T) {
	record, err := election.ParseRecord("serial=5 timeline=2 node=a from=1@0/100 sync=a:1:b")
	require.NoError(t, err)
	for inUse, begins := range map[wal.Timeline]wal.Timeline{2: 3, 3: 5, 4: 5, 5: 7} {
		a, cluster := agenttest.New(nil)
		cluster.Configuration.NodeNames = []string{"a", "b"}
		a.Req.Notify.Promoted, a.Req.Notify.Promote = []string{"a"}, []string{"b"}
		record.Reserved = inUse
		_, last := a.Voter.ChooseNumbers(t.Context(), candidate, nil, &record)
		assert.Equal(t, begins, last+1, "after %d", inUse)
	}
}

// The absent node may have stored a record with a term from the clock, and been lost before it could write that to the
// CIB.
func TestWithoutTheGuardAnyAbsentNodeLeadsToATermFromTheClock(t *testing.T) {
	record, err := election.ParseRecord("serial=5 timeline=2 node=a from=1@0/100 sync=a:0")
	require.NoError(t, err)
	a, _ := agenttest.New(nil)
	a.Req.Notify.Promoted, a.Req.Notify.Promote, a.Req.Notify.Available = []string{"a"}, []string{"b"}, []string{
		"a", "b", "c",
	}
	term, last := a.Voter.ChooseNumbers(t.Context(), candidate, []election.Vote{{Node: "c"}}, &record)
	assert.NotZero(t, term)
	assert.EqualValues(t, 2, last)
	term, _ = a.Voter.ChooseNumbers(t.Context(), candidate, []election.Vote{{Node: "a"}, {Node: "c"}}, &record)
	assert.Zero(t, term)
}

func TestATermFromTheClockIsLaterAfterASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := agenttest.New(nil)
		first := a.Records.TermByClock()
		time.Sleep(time.Second)
		assert.Greater(t, a.Records.TermByClock(), first)
	})
}

// The absent a may have been elected by its own vote, and may bring that record back.
func TestAnElectionByOneOfTwoNodesTakesItsTermFromTheClock(t *testing.T) {
	byClock := func(rule string, known election.StoredSummary, votes []election.Vote, outsiders ...string) bool {
		record, err := election.ParseRecord("serial=5 timeline=2 from=1@0/100 " + rule)
		require.NoError(t, err)
		a, cluster := agenttest.New(nil)
		a.Conf.SyncOutsiders, cluster.Configuration.NodeNames = outsiders, []string{"a", "b"}
		me := candidate
		me.StoredSummary = &known
		term, _ := a.Voter.ChooseNumbers(t.Context(), me, votes, &record)
		return term > 0
	}
	const forB, withOutsider = "node=a sync=a:1:b", "node=b sync=b:1:a,barman"
	var broken election.StoredSummary
	assert.True(t, byClock(forB, broken, nil))
	assert.True(t,
		byClock(forB, election.StoredSummary{RecordIsCurrent: true, VotedFor: election.CandidateTerms{"a": 1}}, nil),
		"a may have missed this vote, and taken its term from the clock")
	assert.False(t, byClock(forB, election.StoredSummary{RecordIsCurrent: true}, nil),
		"a cannot have been promoted unnoticed")
	assert.False(t, byClock(forB, broken, []election.Vote{{Node: "a"}}), "a has stored a vote")
	assert.False(t, byClock("node=b sync=b:1:a,c", broken, nil), "the vote of a elects no node")

	assert.True(t, byClock(withOutsider, broken, nil, "barman"))
	assert.False(t, byClock(withOutsider, election.StoredSummary{RecordIsCurrent: true}, nil, "barman"),
		"a cannot have been promoted unnoticed")
	assert.False(t, byClock(withOutsider, broken, []election.Vote{{Node: "a"}}, "barman"), "a has stored a vote")
}

// Pacemaker's list also has c, which only counts for the quorum. With three nodes, two elections would share a voter.
func TestTheNumberingGoesByTheNodesThatTheElectionHasRead(t *testing.T) {
	record, err := election.ParseRecord("serial=5 timeline=2 from=1@0/100 node=a sync=a:1:b")
	require.NoError(t, err)
	a, cluster := agenttest.New(nil)
	cluster.Failing, a.Req.Notify.Available = context.DeadlineExceeded, []string{"a", "b", "c"}
	me := candidate
	me.StoredSummary = &election.StoredSummary{}
	term, _ := a.Voter.ChooseNumbersAfter(t.Context(), election.Question{
		Candidate: me, Record: &record, Setup: election.Setup{Nodes: []string{"a", "b"}},
	})
	assert.NotZero(t, term)
}
