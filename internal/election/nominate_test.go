package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

// A stopped node cannot write its record back. Each refused promotion would count as a failure, until Pacemaker stops
// the nominee.
func TestNoNominationWhileAStoppedMemberHasALaterRecord(t *testing.T) {
	record, err := ParseRecord("serial=3 timeline=1 node=n2 sync=n2:1:n1")
	require.NoError(t, err)
	vote, err := ParseBallot("n2", "serial=3 timeline=1 lsn=0/500")
	require.NoError(t, err)
	v := Vacancy{Members: []string{"n1", "n2"}, Votes: []Vote{vote}, Record: &record, Guard: true}

	v.Known = map[string]StoredSummary{"n1": {Version: record.Version()}}
	assert.Equal(t, "n2", Nominate(v).Node)

	v.Known = map[string]StoredSummary{"n1": {Version: Version{Serial: 5}}}
	assert.Empty(t, Nominate(v).Node)
	assert.Contains(t, Nominate(v).Reason, "waits for n1")
}

// The last primary's WAL is damaged, and n1 has diverged. The absent n3 may have followed that primary.
func TestAnElectionNamesALastPrimaryThatIsNotConsistent(t *testing.T) {
	record, err := ParseRecord("serial=2 timeline=2 node=n2 from=1@0/100 sync=n2:0")
	require.NoError(t, err)
	votes := []Vote{
		{Node: "n1", Serial: 2, Position: wal.Position{Timeline: 1, LSN: 0x200}, History: wal.History{Timeline: 1}},
		{Node: "n2", Serial: 2, Position: wal.Position{Timeline: 2, LSN: 0x300}, History: record.History, Replays: true,
			Inconsistent: true},
	}
	for _, waiting := range []ReplayWait{WaitIfNeeded, WaitForPrimary, WaitForNone} {
		n := Nominate(Vacancy{Members: names("n1", "n2"), Votes: votes, Record: &record, Waiting: waiting})
		require.Empty(t, n.Node)
		require.Equal(t, "waits for a node with the cluster's data: n2 was the primary, and is not consistent",
			n.Reason)
	}
}
