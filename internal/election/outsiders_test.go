package election

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

func TestAnOutsiderCountsByItsWAL(t *testing.T) {
	record, err := ParseRecord("serial=1 timeline=1 node=n1 sync=n1:1:n2,barman")
	require.NoError(t, err)
	ask := func(node string, recordIsCurrent bool, s Setup) Outcome {
		v := Vote{
			Node: node, Serial: 1, Position: wal.Position{Timeline: 1, LSN: 100}, History: wal.History{Timeline: 1},
			StoredSummary: &StoredSummary{Version: record.Version(), RecordIsCurrent: recordIsCurrent},
		}
		s.Nodes = []string{"n1", "n2"}
		return Decide(Question{Candidate: v, Record: &record, Guard: true, Setup: s})
	}
	barman := []string{"barman"}
	require.Empty(t, ask("n2", true, Setup{}).Winner, "not declared")
	require.Empty(t, ask("n2", true, Setup{Outsiders: barman, Unfetchable: true}).Winner)
	require.Empty(t, ask("n2", false, Setup{Outsiders: barman, SyncMode: Prefer}).Winner, "n1 may have been alone")

	o := ask("n2", true, Setup{Outsiders: barman, SyncMode: Prefer})
	require.Equal(t, "n2", o.Winner)
	require.Equal(t, Fetch{Outsiders: barman, Lineage: wal.History{Timeline: 1}}, o.Fetch)

	for _, node := range []string{"n1", "n2"} { // the other one may have been promoted with the outsider's help
		o = ask(node, false, Setup{Outsiders: barman, SyncMode: Strict})
		require.Equal(t, node, o.Winner)
		require.Len(t, o.Fetch.Unrecorded, 20)
		require.Subset(t, o.Fetch.Unrecorded, []wal.Timeline{2, 21})
	}
	unaware := map[string]StoredSummary{"n2": {Version: record.Version(), RecordIsCurrent: true}}
	require.Equal(t, []string{"n2"}, record.BlockingNodes("n1", unaware, "barman"))
}

func TestAnOutsiderMayBeOnTheTimelineOfAPromotionThatHasBegun(t *testing.T) {
	settled, err := ParseRecord("serial=1 timeline=1 node=n1 sync=n1:1:n2,barman")
	require.NoError(t, err)
	vote := func(node string) Vote {
		return Vote{
			Node: node, Serial: 1, Position: wal.Position{Timeline: 1, LSN: 100}, History: wal.History{Timeline: 1},
		}
	}
	unrecorded := func(r Record, votedFor CandidateTerms) []wal.Timeline {
		v := vote("n2")
		v.Serial, v.StoredSummary = r.Serial, &StoredSummary{
			Version: r.Version(), RecordIsCurrent: true, VotedFor: votedFor,
		}
		s := Setup{Nodes: names("n1", "n2"), Outsiders: names("barman"), SyncMode: Strict}
		return Decide(Question{Candidate: v, Record: &r, Guard: true, Setup: s}).Fetch.Unrecorded
	}
	begun := settled.Promoting(vote("n1"), settled.Sync[0])
	require.Empty(t, unrecorded(settled, nil))
	require.NotEmpty(t, unrecorded(begun, nil))
	require.NotEmpty(t, unrecorded(settled, CandidateTerms{"n1": 1}))
}

// n1 and n2 were each promoted without the other, and the record is that of n2. The outsider may have confirmed commits
// of n1.
func TestAnOutsiderMayBeOnTheTimelineOfAVoterThatHasDiverged(t *testing.T) {
	record, err := ParseRecord("serial=2 timeline=4 node=n2 from=1@0/100 sync=n2:1:n1,barman")
	require.NoError(t, err)
	vote := func(node string, on wal.Timeline) Vote {
		return Vote{
			Node: node, Serial: 2, Position: wal.Position{Timeline: on, LSN: 0x200},
			History:       wal.History{Timeline: 1}.After(on, 0x100),
			StoredSummary: &StoredSummary{Version: record.Version()},
		}
	}
	q := Question{Candidate: vote("n2", 4), Others: []Vote{vote("n1", 3)}, Record: &record, Guard: true}
	q.Setup = Setup{Nodes: names("n1", "n2"), Outsiders: names("barman"), SyncMode: Strict}
	o := Decide(q)
	require.Equal(t, "n2", o.Winner)
	require.NotEmpty(t, o.Fetch.Unrecorded)

	q.Setup.Unfetchable = true
	require.Empty(t, Decide(q).Winner)
	require.Contains(t, Decide(q).String(), "waits for barman; barman may have confirmed commits")

	q.Candidate.StoredSummary.RecordIsCurrent = true
	require.Equal(t, "n2", Decide(q).Winner, "no other node was promoted since n2")
}

func TestANodeIsNeverAnOutsider(t *testing.T) {
	require.Equal(t, names("barman"), OutsidersOf(names("N2", "barman"), names("n1", "n2")))
}
