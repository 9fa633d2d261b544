package record_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

func TestAfterAnUpgradeTheAttributeIsWrittenAnewWithoutItsClaim(t *testing.T) {
	for name, next := range map[string]func(*agenttest.Agent){
		"a monitor": func(a *agenttest.Agent) { _, _, _ = a.Records.PublishStored(t.Context()) },
		"a stop":    func(a *agenttest.Agent) { a.Records.MarkOutdated(t.Context()) },
	} {
		a, c, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b revision=1 sync=b:1:a,c",
			map[string]string{"a stored-pgsqld": "stored=5.1 unbroken=yes agent=1.0", "a version-pgsqld": "1.0"})
		a.Records.Program = "2.0"
		require.NoError(t, a.Records.Refresh(t.Context()))
		known, err := a.Records.Published(t.Context())
		require.NoError(t, err)
		assert.False(t, known["a"].RecordIsCurrent, "a vote takes its claim from here")
		next(a)
		assert.Equal(t, "stored=5.1 agent=2.0", c.Attributes["a stored-pgsqld"], name)
		assert.Equal(t, "2.0", c.Attributes["a version-pgsqld"], name)
	}
}

// A restart of attrd loses the node's attributes, and no probe follows it.
func TestAStandbyNoticesThatItsAttributesAreLost(t *testing.T) {
	a, c, r := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b revision=1 sync=b:1:a,c",
		map[string]string{"b stored-pgsqld": "stored=5.1 unbroken=yes"})
	findsThemLost := func() bool {
		lost, err := a.Records.CheckWithPrimary(t.Context(), &r, 1)
		require.NoError(t, err)
		return lost
	}
	assert.False(t, findsThemLost(), "none was published yet")
	assert.False(t, findsThemLost())

	delete(c.Attributes, "a stored-pgsqld")
	assert.True(t, findsThemLost())
}

func TestOnlyTheFirstElectionMakesAVoterUnbroken(t *testing.T) {
	for name, c := range map[string]struct {
		sync            string
		lastSerial      uint64
		candidates      []string
		recordIsCurrent bool
	}{
		"the first election":     {"prefer", 0, []string{"a"}, true},
		"the record was deleted": {"prefer", 5, []string{"a"}, false},
		"an unprompted vote":     {"prefer", 0, nil, false},
		"no primary goes alone":  {"strict", 0, []string{"a"}, false},
	} {
		a, _, _ := agenttest.MonitoredWith(t, "b", countedRecord, map[string]string{})
		a.Conf.Sync = c.sync
		_, err := a.Records.Store(t.Context(), func(election.Stored) election.Stored {
			return election.Stored{LastSerial: c.lastSerial}
		})
		require.NoError(t, err)
		_, err = a.Records.StoreVote(t.Context(), nil, c.candidates...)
		require.NoError(t, err)
		known, err := a.Records.Published(t.Context())
		require.NoError(t, err)
		assert.Equal(t, c.recordIsCurrent, known["b"].RecordIsCurrent, name)
	}
}

// c may fail to start, as with data that a repair has left half replaced. A vote for it would have each election wait
// for it.
func TestAPrimaryThatHandsOverDoesNotVoteForANodeThatIsOnlyToBeStarted(t *testing.T) {
	for name, c := range map[string]struct {
		lists ocf.Notification
		want  []string
	}{
		"started":              {ocf.Notification{Unpromoted: []string{"b"}, Stop: []string{"a"}}, []string{"b"}},
		"started and promoted": {ocf.Notification{Promote: []string{"c"}, Stop: []string{"a"}}, []string{"c"}},
		"restarted":            {ocf.Notification{Unpromoted: []string{"c"}, Stop: []string{"a", "c"}}, []string{"c"}},
	} {
		a, _, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=a revision=1 sync=a:1:b",
			map[string]string{})
		a.Req.Notify = c.lists
		a.Req.Notify.Promoted, a.Req.Notify.Demote, a.Req.Notify.Start = []string{"a"}, []string{"a"}, []string{"c"}
		require.NoError(t, a.Records.ConsentToMove(t.Context()))
		assert.Equal(t, c.want, a.Records.Stored().VotedFor.Nodes(), name)
	}
}

// An election tells by the vote whether the primary has gone on alone.
func TestAVoteDoesNotStoreTheNodesOwnProposalToGoOnAlone(t *testing.T) {
	proposed, err := election.ParseRecord("serial=5 timeline=1 node=a revision=2 sync=a:1:a majority=3")
	require.NoError(t, err)
	for node, want := range map[string]uint64{"a": 1, "b": 2} {
		a, _, _ := agenttest.MonitoredWith(t, node, "serial=5 timeline=1 node=a revision=1 sync=a:1:b,c majority=3",
			map[string]string{})
		stored, err := a.Records.StoreVote(t.Context(), &proposed, "a")
		require.NoError(t, err)
		k := stored.StoredSummary
		assert.Equal(t, want, k.Version.Revision, node)
	}
}

// The standby a streams from the new primary b, whose first monitor has not recorded timeline 2 yet.
func TestARecordOfAnEarlierTimelineIsReadAgain(t *testing.T) {
	a, _, begun := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=c sync=c:1:a,b next=b:1:a,c:1@0/100",
		map[string]string{})
	_, err := a.Records.CheckWithPrimary(t.Context(), &begun, 2)
	require.NoError(t, err)
	require.True(t, a.Records.IsChecked(2), "the primary has nothing to confirm until the record changes")
	require.False(t, a.Records.IsLasting(2))
}
