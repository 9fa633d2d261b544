package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// n1 was the primary and is absent. n2 and n3 have been stopped, and hold the same WAL.
func TestAMajorityRulesOutAPrimaryThatWasAlone(t *testing.T) {
	const counts, released = " stored=5.1 for=n2:1 majority=yes", " stored=5.1 for=n2:1"
	three := Setup{SyncMode: Prefer, Nodes: names("n1", "n2", "n3")}
	withVoters := three
	withVoters.WithoutData = 2
	for name, c := range map[string]struct {
		record, n3 string
		setup      Setup
		wins       bool
	}{
		"both count":                    {" majority=3", counts, three, true},
		"one was released":              {" majority=3", released, three, false},
		"the primary made no promise":   {"", counts, three, false},
		"the cluster had other nodes":   {" majority=2", counts, three, false},
		"it has nodes that only vote":   {" majority=3", counts, withVoters, false},
		"the primary was about to be":   {" sync=n1:1:n1 majority=3", counts, three, false},
		"one has stored a later record": {" majority=3", " stored=5.2 for=n2:1 majority=yes", three, false},
	} {
		n2, err := ParseBallot("n2", "serial=5 timeline=1 lsn=0/100"+counts)
		require.NoError(t, err)
		n3, err := ParseBallot("n3", "serial=5 timeline=1 lsn=0/100"+c.n3)
		require.NoError(t, err)
		record := recordOf(t, "serial=5 timeline=1 node=n1 revision=1 sync=n1:1:n2,n3"+c.record)
		o := DecideToPromote(Question{Candidate: n2, Others: []Vote{n3}, Record: record, Guard: true, Setup: c.setup})
		assert.Equal(t, c.wins, o.Winner == "n2", "%s: %s", name, o)
	}
}

// The record says that n1 is alone. n3 is absent.
func TestOnlyAPrimaryThatHasGoneOnAloneIsElectedByItsOwnVote(t *testing.T) {
	for name, c := range map[string]struct {
		stored        string
		n2Votes, wins bool
	}{
		"it has gone on alone":    {"5.2", false, true},
		"it has only proposed to": {"5.1", false, false},
		"it has a second vote":    {"5.1", true, true},
		"it was never away":       {"5.1 unbroken=yes", false, false}, // its promotion would store the proposal
	} {
		q := Question{Guard: true, Setup: Setup{SyncMode: Prefer, Nodes: names("n1", "n2", "n3")}}
		q.Record = recordOf(t, "serial=5 timeline=1 node=n1 revision=2 sync=n1:1:n1 majority=3")
		var err error
		q.Candidate, err = ParseBallot("n1", "serial=5 timeline=1 lsn=0/100 for=n1:1 stored="+c.stored)
		require.NoError(t, err)
		if c.n2Votes {
			n2, err := ParseBallot("n2", "serial=5 timeline=1 lsn=0/100 for=n1:1 stored=5.2")
			require.NoError(t, err)
			q.Others = []Vote{n2}
		}
		if !q.Record.NeedsNodes(append(q.Others, q.Candidate)) {
			q.Setup.Nodes = nil
		}
		o := DecideToPromote(q)
		if assert.Equal(t, c.wins, o.Winner == "n1", "%s: %s", name, o); !c.wins {
			assert.Contains(t, o.String(), "waits for n2 or n3; the other nodes may have held an election")
		}
	}
}

// n3 is off.
func TestWhoKeepsAPrimaryFromGoingOnAlone(t *testing.T) {
	for name, c := range map[string]struct {
		record, n2 string
		waits      bool
	}{
		"n2 counts, and knows nothing":     {" majority=3", "stored=5.1 majority=yes", true},
		"it has stored the record":         {" majority=3", "stored=5.2 majority=yes", false},
		"it was released":                  {" majority=3", "stored=5.1", false},
		"it says nothing":                  {" majority=3", "", true},
		"it runs PAF":                      {"", "", false},
		"it counts by a record of its own": {"", "stored=5.1 majority=yes", true},
	} {
		n2 := Peer{Node: "n2", Away: true}
		if k, err := ParseStoredSummary(c.n2); err == nil {
			n2.StoredSummary = &k
		}
		record := recordOf(t, "serial=5 timeline=1 node=n1 revision=2 sync=n1:1:n1"+c.record)
		assert.Equal(t, c.waits, len(record.Uninformed([]Peer{n2, {Node: "n3", Away: true, Offline: true}})) > 0, name)
	}
}

func TestANodeCountsOnceVouchedForUntilItsRelease(t *testing.T) {
	with := *recordOf(t, "serial=5 timeline=1 node=n1 revision=1 sync=n1:1:n2,n3 majority=3")
	s := Stored{}.AfterSeeing(with)
	assert.False(t, s.InMajority)
	s = s.Vouched()
	assert.True(t, s.InMajority)
	assert.True(t, s.AfterSeeing(with.Promoted("n2", history(2), with.Sync[0])).InMajority, "after a promotion")
	assert.False(t, s.Released().InMajority)
	assert.False(t,
		s.AfterSeeing(*recordOf(t, "serial=5 timeline=1 node=n1 revision=2 sync=n1:1:n2,n3")).Vouched().InMajority)
}
