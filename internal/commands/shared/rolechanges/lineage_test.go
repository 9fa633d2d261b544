package rolechanges

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
)

// straight returns the history of a timeline that was reached only by switchovers.
func straight(t wal.Timeline) wal.History {
	h := wal.History{Timeline: t}
	for parent := wal.Timeline(1); parent < t; parent++ {
		h.Ancestors = append(h.Ancestors, wal.Ancestor{Timeline: parent, End: wal.LSN(parent) << 24})
	}
	return h
}

func recordOf(t wal.Timeline) election.Record {
	return (*election.Record)(nil).Promoted("n1", straight(t), election.Rule{})
}

func clusterWith(r election.Record) Sources {
	return Sources{
		Node: "n1", Resource: crm.Resource{Name: "pgsqld"}, State: crm.State{
			Nodes: []crm.Node{{Name: "n1", Online: true}},
		},
		CIB: crm.CIB{Properties: map[string]string{crm.PropertyName("pgsqld"): r.String()}},
	}
}

// belongings returns one character for each promotion, the oldest first.
func belongings(s Sources) (signs string) {
	for _, p := range s.Promotions() {
		signs += map[Belonging]string{InHistory: "+", NotInHistory: "-", BelongingUnknown: "?"}[p.Belongs]
	}
	return signs
}

// The record names 16 ancestors. Of an older promotion a node says what it can prove, and otherwise that it cannot
// tell.
func TestPromotionsBeyondTheRecord(t *testing.T) {
	const named = "++++++++++++++++"
	file := func(h wal.History) datadir.HistoryFile { return datadir.HistoryFile{History: h} }
	kept := func(t wal.Timeline) journal.Entry {
		return journal.Entry{Time: noon, Action: "monitor", Record: recordOf(t).String()}
	}
	fork := wal.History{Timeline: 3, Ancestors: []wal.Ancestor{{Timeline: 1, End: 5}}}
	for name, c := range map[string]struct {
		last    wal.Timeline
		files   []datadir.HistoryFile
		journal []journal.Entry
		want    string
	}{
		"by the newest file":           {20, []datadir.HistoryFile{file(straight(20))}, nil, "+++" + named},
		"by the file of a node behind": {20, []datadir.HistoryFile{file(straight(5))}, nil, "+++" + named},
		"by the journal":               {36, nil, []journal.Entry{kept(10), kept(22)}, "+++" + named + named},
		"a fork among the older ones": {20, []datadir.HistoryFile{file(fork), file(straight(20))}, nil,
			"+-++" + named},
		"a node that was away too long":  {20, []datadir.HistoryFile{file(straight(4))}, nil, "???" + named},
		"a journal with a gap":           {40, nil, []journal.Entry{kept(3)}, "??" + named},
		"a fork beside the whole record": {17, []datadir.HistoryFile{file(fork)}, nil, "+-" + named[1:]},
	} {
		s := clusterWith(recordOf(c.last))
		s.Files, s.Journal = c.files, c.journal
		assert.Equal(t, c.want, belongings(s), name)
	}
}

// A timeline after the record's is not disowned while the record may be behind.
func TestPromotionAfterTheRecord(t *testing.T) {
	r := recordOf(2)
	begun := r.Promoting(election.Vote{Node: "n2", Position: wal.Position{Timeline: 2, LSN: 2 << 24},
		History: r.History}, election.Rule{})
	fromDisk := clusterWith(r)
	fromDisk.State = crm.State{}
	for name, c := range map[string]struct {
		Sources
		want string
	}{"by hand": {clusterWith(r), "+-"}, "under way": {clusterWith(begun), "+?"},
		"without Pacemaker": {fromDisk, "+?"}} {
		c.Files = []datadir.HistoryFile{{History: straight(3)}}
		assert.Equal(t, c.want, belongings(c.Sources), name)
	}
}
