package election

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

func recordOf(t *testing.T, text string) *Record {
	t.Helper()
	r, err := ParseRecord(text)
	require.NoError(t, err)
	return &r
}

func TestTheRecordInForce(t *testing.T) {
	const begun = "serial=7 timeline=3 node=n1 from=2@0/200 "
	for name, c := range map[string]struct{ stored, cib, want string }{
		"the CIB has a later revision": {begun + "revision=1 sync=n1:1:n2", begun + "revision=2 sync=n1:1:n1",
			begun + "revision=2 sync=n1:1:n1"},
		"it has lost one": {begun + "revision=2 sync=n1:1:n1", begun + "revision=1 sync=n1:1:n2",
			begun + "revision=2 sync=n1:1:n1"},
		"it has lost the first one": {begun + "revision=1 sync=n1:1:n2", begun + "sync=n1:1:n3",
			begun + "revision=1 sync=n1:1:n2"},
		"it has lost a promotion": {begun + "sync=n1:0", "serial=5 timeline=2 node=n2 revision=9 sync=n2:0",
			begun + "sync=n1:0"},
		"two were promoted apart": {"serial=7 timeline=3 node=n2 from=2@0/200 sync=n2:0", begun + "sync=n1:0",
			"serial=7 timeline=3 node=n2 from=2@0/200 sync=n2:0"},
	} {
		r, outdated := Stored{Record: recordOf(t, c.stored)}.InForce(*recordOf(t, c.cib))
		assert.Equal(t, c.want, r.String(), name)
		assert.Equal(t, c.want != c.cib, outdated, name)
	}
}

func TestAVoteIsKeptUntilItsCandidatesRecordIsSeen(t *testing.T) {
	const before = "timeline=1 node=n1 sync=n1:1:n2,n3"
	s := Stored{}.AfterSeeing(*recordOf(t, "serial=3 "+before)).Voting(nil, "n2").Voting(nil, "n3")
	assert.Equal(t, CandidateTerms{"n2": 1, "n3": 2}, s.VotedFor)
	assert.Equal(t, CandidateTerms{"n2": 1, "n3": 5},
		s.Voting(map[string]StoredSummary{"n1": {VotedFor: CandidateTerms{"n1": 4}}}, "n3").VotedFor,
		"another node's vote counts, too")
	s = s.AfterSeeing(*recordOf(t, "serial=4 "+before+" next=n2:1:n1,n3:1@0/100"))
	assert.Equal(t, CandidateTerms{"n3": 2}, s.VotedFor)
	assert.Equal(t, Stored{LastSerial: 4}, s.Deleted())
}

func TestKnowledgeIsReadAsItWasWritten(t *testing.T) {
	k := StoredSummary{
		Version: Version{17, 3}, VotedFor: CandidateTerms{"n2": 1, "a b": 2}, RecordIsCurrent: true,
		FollowsForeignPrimary: true,
	}
	require.Equal(t, "stored=17.3 for=a%20b:2,n2:1 unbroken=yes outside=yes", k.String())
	read, err := ParseStoredSummary(k.String() + " later=label")
	require.NoError(t, err)
	assert.Equal(t, k, read)
	for _, bad := range []string{
		"", "unbroken=yes", "stored=17", "stored=1.x", "stored=1.0 for=n2", "stored=1.0 for=n2:0",
	} {
		_, err := ParseStoredSummary(bad)
		assert.Error(t, err, bad)
	}
}

// addBallot adds a node's vote to an election whose candidate is n2.
func addBallot(t *testing.T, q *Question, node, ballot string) {
	t.Helper()
	v, err := ParseBallot(node, ballot)
	require.NoError(t, err, ballot)
	if node == "n2" {
		q.Candidate = v
	} else {
		q.Others = append(q.Others, v)
	}
}

// An election among n1, n2 and n3, which all hold the same WAL. The first voter is the candidate.
func TestAnElectionDoubtsItsRecord(t *testing.T) {
	const current, outdated, silent = " stored=5.1 for=n2:1 unbroken=yes", " stored=5.1 for=n2:1", ""
	for name, c := range map[string]struct {
		keeping SyncMode
		votes   map[string]string
		want    string
		term    Term
	}{
		"both have run all along": {Prefer, map[string]string{"n2": current, "n3": current},
			"every acknowledged commit is there", 0},
		"one has": {Prefer, map[string]string{"n2": current, "n3": outdated},
			"every acknowledged commit is there", 1},
		"both were stopped": {Prefer, map[string]string{"n2": outdated, "n3": outdated},
			"waits for n1; n1 may have acknowledged commits", 0},
		"n1 cannot have gone on alone": {Strict, map[string]string{"n2": outdated, "n3": outdated},
			"every acknowledged commit is there", 1},
		"nor with the administrator's list": {Fixed, map[string]string{"n2": outdated, "n3": outdated},
			"every acknowledged commit is there", 1},
		"the last primary votes": {Prefer, map[string]string{"n2": outdated, "n1": outdated},
			"every acknowledged commit is there", 1},
		"it has voted for the absent node": {Prefer,
			map[string]string{"n2": outdated, "n1": " stored=5.1 for=n2:2,n3:1"}, "waits for n3", 0},
		"a voter has seen a later revision": {Prefer, map[string]string{"n2": current,
			"n3": " stored=5.2 for=n2:1 unbroken=yes"}, "n3 has stored a later record", 0},
		"a vote was not stored": {Fixed,
			map[string]string{"n2": current, "n3": " stored=5.1 unbroken=yes"}, "waits for n1 or n3", 0},
		"a vote without a summary proves nothing": {Prefer, map[string]string{"n2": outdated, "n3": silent},
			"waits for n1", 0},
		"a voter has followed another site": {Fixed, map[string]string{"n2": outdated, "n1": outdated,
			"n3": outdated + " outside=yes"}, "outside the cluster has sent WAL to n3", 0},
		"a silent candidate has a later term": {Fixed, map[string]string{"n2": outdated,
			"n1": " stored=5.1 for=n2:2,n3:1"}, "waits for n3; n3 may have begun a timeline", 0},
	} {
		q := Question{
			Record: recordOf(t, "serial=5 timeline=1 node=n1 revision=1 sync=n1:1:n2,n3"), Guard: true,
			Setup: Setup{SyncMode: c.keeping, Nodes: names("n1", "n2", "n3")},
		}
		for node, knowledge := range c.votes {
			addBallot(t, &q, node, "serial=5 timeline=1 lsn=0/100"+knowledge)
		}
		o := DecideToPromote(q)
		assert.Contains(t, o.String()+".", c.want, name)
		assert.Equal(t, strings.Contains(c.want, "every") || strings.Contains(c.want, "holds the most"),
			o.Winner == "n2", name)
		if o.Winner != "" {
			assert.Equal(t, c.term, o.Term, name)
		}
	}
}

// A primary that hands over allows all standbys the same term. One that is left out for its replay must not pass for a
// silent candidate.
func TestAReplayingVoterIsNoSilentCandidate(t *testing.T) {
	vote := func(node, text string) Vote {
		v, err := ParseBallot(node, "serial=5 timeline=1 stored=5.1 "+text)
		require.NoError(t, err)
		return v
	}
	for end, want := range map[string]string{"0/80": "n2", "0/200": ""} {
		o := DecideToPromote(Question{
			Record: recordOf(t, "serial=5 timeline=1 node=n1 revision=1 sync=n1:1:n2,n3"), Guard: true,
			Waiting:   WaitForNone,
			Setup:     Setup{SyncMode: Strict, Nodes: names("n1", "n2", "n3")},
			Candidate: vote("n2", "lsn=0/100 for=n2:2 unbroken=yes"),
			Others: []Vote{
				vote("n1", "lsn=0/100 witness=yes for=n2:1,n3:1"),
				vote("n3", "lsn="+end+" witness=yes replays=yes for=n2:2"),
			},
		})
		assert.Equal(t, want, o.Winner, o.String())
	}
}

func TestWhoKeepsACandidateFromItsPromotion(t *testing.T) {
	r := recordOf(t, "serial=5 timeline=1 node=n1 revision=1 sync=n1:2:n2,n3")
	deaf := StoredSummary{Version: r.Version(), RecordIsCurrent: true}
	voted := StoredSummary{Version: r.Version(), RecordIsCurrent: true, VotedFor: CandidateTerms{"n2": 1}}
	assert.Empty(t, r.BlockingNodes("n2", map[string]StoredSummary{"n2": deaf, "n3": voted}))
	assert.Equal(t, names("n3"), r.BlockingNodes("n2", map[string]StoredSummary{"n3": deaf}),
		"its vote alone settles the rule")
	assert.Empty(t, r.BlockingNodes("n2", map[string]StoredSummary{"n3": {Version: r.Version()}}),
		"but not after a stop")
	assert.Equal(t, names("n1"), r.BlockingNodes("n2", map[string]StoredSummary{"n1": {Version: Version{7, 0}}}),
		"the record is out of date")
}

func TestAPrimaryThatTheRecordReplaces(t *testing.T) {
	own := history(1).After(2, 0x100)
	for record, want := range map[string]bool{
		"serial=2 timeline=2 node=n1 from=1@0/100 sync=n1:0":                           false,
		"serial=1 timeline=1 node=n2 sync=n2:0":                                        false,
		"serial=1 timeline=1 node=n2 sync=n2:0 next=n3:0:1@0/100 next=n1:0:1@0/100":    false,
		"serial=3 timeline=2 node=n1 from=1@0/100 sync=n1:0 next=n2:0:2@0/200,1@0/100": true,
		"serial=4 timeline=3 node=n2 from=2@0/200,1@0/100 sync=n2:0":                   true,
		// its own, of before pg_upgrade
		"serial=4 timeline=3 node=n1 from=2@0/200,1@0/100 sync=n1:0":                                               false,
		"serial=4 timeline=2 node=n2 from=1@0/90 sync=n2:0":                                                        true,
		"serial=5 timeline=3 node=n2 from=2@0/200,1@0/100 sync=n2:0 next=n3:0:3@0/300,2@0/200,1@0/100 past=0:0:::": true,
	} {
		assert.Equal(t, want, recordOf(t, record).Replaces("n1", own), record)
	}
	assert.False(t, (*Record)(nil).Replaces("n1", own))
}

func TestATimelineThatTheClusterHasLeft(t *testing.T) {
	r := recordOf(t, "serial=3 timeline=2 node=n1 from=1@0/100 sync=n1:0 next=n2:0:2@0/200,1@0/100")
	assert.True(t, r.HasLeft(1))
	assert.False(t, r.HasLeft(2), "the promotion of n2 may have come to nothing")
	assert.True(t, r.HasLeft(2, "n2"))
	assert.False(t, r.HasLeft(wal.Timeline(3), "n2"))
}

// n4 has returned on a timeline of its own, and n5 is absent. The candidate is n2.
func TestAnAbandonedTimelineHoldsUpNoElection(t *testing.T) {
	const (
		noSummary = "timeline=5 lsn=0/300 from=1@0/100"
		outdated  = noSummary + " stored=5.1 for=n2:1"
		current   = outdated + " unbroken=yes"
		abandoned = "timeline=2 lsn=0/200 from=1@0/100 stored=5.1 for=n2:1"
		later     = "timeline=7 lsn=0/200 from=1@0/100 stored=5.1 for=n2:1"
	)
	for name, c := range map[string]struct {
		rule           string
		n1, n2, n3, n4 string
		waits          bool
	}{
		"the standbys have run all along":          {"1:n2,n3", "", current, current, abandoned, false},
		"the primary votes":                        {"1:n2,n3", outdated, outdated, outdated, abandoned, false},
		"the timeline has a higher number":         {"1:n2,n3", outdated, outdated, outdated, later, true},
		"the absent nodes were enough to elect":    {"1:n2,n3", "", outdated, outdated, abandoned, true},
		"n4 and n5 were enough to elect":           {"1:n4,n5", outdated, outdated, outdated, abandoned, true},
		"the others do not settle the record":      {"1:n2,n3,n4", "", current, current, abandoned, true},
		"n4 has voted for n5":                      {"1:n2,n3", outdated, outdated, outdated, abandoned + ",n5:1", true},
		"a vote without a summary hides its votes": {"1:n3", outdated, outdated, noSummary, abandoned, true},
	} {
		q := Question{
			Record: recordOf(t, "serial=5 timeline=5 node=n1 from=1@0/100 revision=1 sync=n1:"+c.rule), Guard: true,
			Setup: Setup{SyncMode: Strict, Nodes: names("n1", "n2", "n3", "n4", "n5")},
		}
		for node, ballot := range map[string]string{"n1": c.n1, "n2": c.n2, "n3": c.n3, "n4": c.n4} {
			if ballot != "" {
				addBallot(t, &q, node, "serial=5 "+ballot)
			}
		}
		if o := Decide(q); c.waits {
			assert.Contains(t, o.Awaits, Wait{Primary: "n5", Doubt: LaterTimeline}, name)
		} else {
			assert.NotEmpty(t, o.Winner, "%s: %s", name, o)
		}
	}
}

// With an outsider, two nodes can each be promoted without the other's vote, and the later one may have the lower
// number.
func TestAnOutsiderIsAskedAboutATimelineWithALowerNumber(t *testing.T) {
	candidate, err := ParseBallot("n1", "serial=5 timeline=5 lsn=0/300 from=1@0/100 stored=5.1")
	require.NoError(t, err)
	other, err := ParseBallot("n2", "serial=5 timeline=3 lsn=0/300 from=1@0/100 stored=5.1 for=n1:1")
	require.NoError(t, err)
	o := Decide(Question{
		Record: recordOf(t, "serial=5 timeline=5 node=n1 from=1@0/100 revision=1 sync=n1:1:barman"), Guard: true,
		Setup: Setup{Nodes: names("n1", "n2"), Outsiders: names("barman")}, Candidate: candidate, Others: []Vote{other},
	})
	assert.True(t, o.Fetch.Needed(), o.String())
}
