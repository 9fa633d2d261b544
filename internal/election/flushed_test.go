package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

const recordOfSystem7 = "serial=4 timeline=2 node=n1 from=1@0/3000000 sync=n1:1:n2,n3 system=7"

func voteOnTimeline(node, system string, t wal.Timeline, at wal.LSN) Vote {
	h := wal.History{Timeline: t}
	if t == 2 {
		h.Ancestors = []wal.Ancestor{{Timeline: 1, End: 0x3000000}}
	}
	return Vote{Node: node, System: system, Position: wal.Position{Timeline: t, LSN: at}, History: h, Serial: 4}
}

// n1 is lost, and n3 has lagged. So only n2's vote can prove that no commit is missing.
func TestWhichVoteProvesThatNoCommitIsMissing(t *testing.T) {
	record, err := ParseRecord(recordOfSystem7)
	require.NoError(t, err)
	require.Equal(t, recordOfSystem7, record.String())
	const otherSystem, lacksWAL = "its data has another system identifier", "its data was replaced or has lost WAL"
	for name, c := range map[string]struct {
		vote Vote
		held wal.LSN
		why  string
	}{
		"all that it has held": {voteOnTimeline("n2", "7", 2, 0x4000010), 0x4000010, ""},
		"without a system":     {voteOnTimeline("n2", "", 2, 0x4000010), 0, ""},
		"an empty instance":    {voteOnTimeline("n2", "8", 1, 0x1500000), 0, otherSystem},
		"a snapshot":           {voteOnTimeline("n2", "7", 2, 0x4000010), 0x4000018, lacksWAL},
		"a backup":             {voteOnTimeline("n2", "7", 2, 0x9000010), FlushedLSNUnknown, lacksWAL},
	} {
		t.Run(name, func(t *testing.T) {
			given, err := ParseBallot("n2", c.vote.Under(&record, c.held, true).Ballot())
			require.NoError(t, err)
			q := Question{
				Candidate: voteOnTimeline("n3", "7", 2, 0x5000010), Others: []Vote{given}, Record: &record, Guard: true,
			}
			o := Decide(q)
			if c.why == "" {
				assert.Equal(t, "n3", o.Winner)
				return
			}
			assert.Empty(t, o.Winner)
			assert.Contains(t, o.String(), "waits for n1 or n2; the vote of n2 does not count: "+c.why)
			assert.Zero(t, given.Serial)
		})
	}
}

// The voter may have read the record before the primary has added the system identifier.
func TestAnotherSystemNeverWins(t *testing.T) {
	record, err := ParseRecord("serial=4 timeline=1 node=n1 sync=n1:0 system=7")
	require.NoError(t, err)
	q := Question{
		Candidate: voteOnTimeline("n2", "8", 1, 0x9000010), Others: []Vote{voteOnTimeline("n3", "7", 1, 0x2000010)},
		Record: &record,
	}
	assert.Equal(t, "n3", Decide(q).Winner)
}

func TestReplacedDataCountsWhereNoCommitIsGuaranteed(t *testing.T) {
	record, err := ParseRecord(recordOfSystem7)
	require.NoError(t, err)
	asynchronous := record
	asynchronous.Sync = []Rule{{Primary: "n1"}}
	v := voteOnTimeline("n2", "7", 2, 0x4000010)
	assert.Equal(t, record.Serial, v.Under(&record, FlushedLSNUnknown, false).Serial, "sync_guard is off")
	assert.Equal(t, record.Serial, v.Under(&asynchronous, FlushedLSNUnknown, true).Serial)
	v.IsPrimary = true
	assert.Equal(t, record.Serial, v.Under(&record, FlushedLSNUnknown, true).Serial,
		"a primary that runs must stay one")
}

func TestTheEndOfAPageIsNotHeld(t *testing.T) {
	assert.Equal(t, wal.LSN(0x3000128), FlushedLSNAfter(0x3000028, 0x3000128))
	assert.Equal(t, wal.LSN(0x3000028), FlushedLSNAfter(0x3000028, 0x3002000))
	assert.Equal(t, wal.LSN(0x3000128), FlushedLSNAfter(0x3000128, 0x3000028))
}

func TestOnlyARecordedPromotionKeepsTheSystem(t *testing.T) {
	record, err := ParseRecord(recordOfSystem7)
	require.NoError(t, err)
	winner := voteOnTimeline("n2", "7", 2, 0x4000010)
	begun := record.Promoting(winner, Rule{})
	assert.Equal(t, "7", begun.Promoted("n2", winner.History.After(3, winner.Position.LSN), Rule{}).System)
	assert.Empty(t, record.Promoted("n1", wal.History{Timeline: 1}, Rule{}).System, "upgraded and started by hand")
}

// Without synchronous replication no rule lacks a vote, but the election goes on as soon as a node with the cluster's
// data votes.
func TestAnElectionWaitsForTheClustersData(t *testing.T) {
	record, err := ParseRecord("serial=4 timeline=1 node=n1 sync=n1:0 system=7")
	require.NoError(t, err)
	v := Vacancy{
		Members: names("n1", "n2", "n3"), Votes: []Vote{voteOnTimeline("n2", "8", 1, 0x1500000)}, Record: &record,
	}
	assert.Equal(t, "waits for n1: n1 was the primary, and no node that voted has the cluster's data",
		Nominate(v).Reason)

	v.Votes = append(v.Votes, voteOnTimeline("n1", "8", 1, 0x1500000))
	assert.Contains(t, Nominate(v).Reason,
		"waits for a node with the cluster's data; the vote of n1 and n2 does not count")

	v.Votes = append(v.Votes, voteOnTimeline("n3", "7", 1, 0x2000010))
	assert.Equal(t, "n3", Nominate(v).Node)
}

// n2 was re-cloned, and has confirmed commits before its first monitor. Then n1 has crashed, perhaps with damaged WAL.
func TestAVoteThatDoesNotCountStillShowsThatThePrimaryLacksWAL(t *testing.T) {
	record, err := ParseRecord("serial=4 timeline=2 node=n1 from=1@0/3000000 sync=n1:1:n2 system=7")
	require.NoError(t, err)
	for name, c := range map[string]struct {
		vote   Vote
		guard  bool
		winner string
	}{
		"as much":                   {voteOnTimeline("n2", "7", 2, 0x4000010), true, "n1"},
		"the beginning of a record": {voteOnTimeline("n2", "7", 2, 0x4002000), true, "n1"},
		"diverged":                  {voteOnTimeline("n2", "7", 1, 0x5000010), true, "n1"},
		"more":                      {voteOnTimeline("n2", "7", 2, 0x4000110), true, ""},
		"more, and forced":          {voteOnTimeline("n2", "7", 2, 0x4000110), false, "n2"},
	} {
		o := Decide(Question{
			Candidate: voteOnTimeline("n1", "7", 2, 0x4000010),
			Others:    []Vote{c.vote.Under(&record, FlushedLSNUnknown, c.guard)},
			Record:    &record, Guard: c.guard,
		})
		assert.Equal(t, c.winner, o.Winner, "%s: %s", name, o)
	}
}

func TestAVoteThatDoesNotCountIsNotAwaitedIfThePrimaryIsAbsent(t *testing.T) {
	record, err := ParseRecord("serial=4 timeline=2 node=n1 from=1@0/3000000 sync=n1:2:n2,n3 system=7")
	require.NoError(t, err)
	ahead := voteOnTimeline("n2", "7", 2, 0x4000110).Under(&record, FlushedLSNUnknown, true)
	q := Question{
		Candidate: voteOnTimeline("n3", "7", 2, 0x4000010), Others: []Vote{ahead}, Record: &record, Guard: true,
	}
	assert.Equal(t, "n3", Decide(q).Winner)
}

func TestAVoteThatDoesNotCountIsAwaitedBesideAnUnfinishedPromotion(t *testing.T) {
	record := recordOf(t, "serial=4 timeline=2 node=n1 from=1@0/3000000 sync=n1:2:n2,n3 "+
		"next=n3:2:n1,n2:2@0/4000110,1@0/3000000 system=7")
	ahead := voteOnTimeline("n2", "7", 2, 0x4000110).Under(record, FlushedLSNUnknown, true)
	o := Decide(Question{
		Record: record, Guard: true, Candidate: voteOnTimeline("n1", "7", 2, 0x4000100), Others: []Vote{ahead},
	})
	assert.Equal(t, []Wait{{Of: names("n2"), Short: 1}}, o.Awaits, o.String())
}
