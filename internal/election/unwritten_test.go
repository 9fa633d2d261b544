package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

// The primary a hands over to b. Each case changes one thing of a promotion that may be left unwritten.
func TestWhichPromotionMayBeLeftUnwritten(t *testing.T) {
	type move struct {
		record, next Record
		rule         *Rule // the candidate's, in next
		known        map[string]StoredSummary
	}
	votedFor := func(node string, serial uint64) StoredSummary {
		return StoredSummary{Version: Version{Serial: serial}, VotedFor: CandidateTerms{node: 1}}
	}
	for name, c := range map[string]struct {
		change func(*move)
		want   bool
	}{
		"all others have voted":        {func(*move) {}, true},
		"a stricter rule":              {func(m *move) { m.rule.Need = 2 }, true},
		"a shorter list":               {func(m *move) { m.rule.Of = []string{"c"} }, true},
		"an asynchronous record":       {func(m *move) { m.record.Sync[0] = Rule{Primary: "a"} }, false},
		"no promotion begins":          {func(m *move) { m.next.Next = nil }, false},
		"an earlier one has not ended": {func(m *move) { m.next.Next = append(m.next.Next, m.next.Next[0]) }, false},
		"a new term":                   {func(m *move) { m.next = m.next.InTerm(1) }, false},
		"skipped timelines":            {func(m *move) { m.next = m.next.Skipping(2, 3) }, false},
		"from another timeline":        {func(m *move) { m.next.Next[0].At.Timeline = 3 }, false},
		"it will wait for nobody":      {func(m *move) { m.rule.Need, m.rule.Of = 0, nil }, false},
		"it will commit alone":         {func(m *move) { m.rule.Of = []string{"b"} }, false},
		"a looser rule":                {func(m *move) { m.record.Sync[0].Need = 2 }, false},
		"a standby that no rule had": {func(m *move) {
			m.rule.Of, m.known["d"] = []string{"a", "d"}, votedFor("b", 3)
		}, false},
		"the old primary is silent":      {func(m *move) { m.rule.Of = []string{"c"}; delete(m.known, "a") }, false},
		"an old rule's standby is":       {func(m *move) { m.rule.Of = []string{"a"}; delete(m.known, "c") }, false},
		"a vote for another node":        {func(m *move) { m.known["c"] = votedFor("c", 3) }, false},
		"a vote under an earlier record": {func(m *move) { m.known["c"] = votedFor("b", 2) }, false},
		"a vote under a later record":    {func(m *move) { m.known["c"] = votedFor("b", 4) }, false},
		"the votes were not read":        {func(m *move) { m.known = nil }, false},
	} {
		t.Run(name, func(t *testing.T) {
			record, err := ParseRecord("serial=3 timeline=2 node=a from=1@0/100 sync=a:1:b,c")
			require.NoError(t, err)
			me := Vote{Node: "b", Position: wal.Position{Timeline: 2, LSN: 500}, History: record.History}
			next := record.Promoting(me, Rule{Need: 1, Of: []string{"a", "c"}})
			m := move{
				record, next, &next.Next[0].Rule, map[string]StoredSummary{
					"a": votedFor("b", 3), "c": votedFor("b", 3),
				},
			}
			c.change(&m)
			assert.Equal(t, c.want, m.record.MayLeaveUnwritten(m.next, m.known, "a", "b", "c"))
			assert.False(t, m.record.MayLeaveUnwritten(m.next, m.known, "a", "b", "c", "e"),
				"a node that runs, and has no vote")
		})
	}
	assert.False(t, (*Record)(nil).MayLeaveUnwritten(Record{Serial: 1, Next: []Attempt{{}}}, nil), "no record")
}

func TestWithWhomANewPrimaryCanCommit(t *testing.T) {
	for name, c := range map[string]struct {
		need        int
		of, running []string
		want        bool
	}{
		"one of two runs":           {1, []string{"a", "c"}, []string{"b", "c"}, true},
		"both are needed, and run":  {2, []string{"a", "c"}, []string{"a", "b", "c"}, true},
		"both are needed, one runs": {2, []string{"a", "c"}, []string{"b", "c"}, false},
		"only an unlisted one runs": {1, []string{"a"}, []string{"b", "c"}, false},
		"asynchronous":              {0, nil, []string{"b", "c"}, true},
		"asynchronous, and alone":   {0, nil, []string{"b"}, false},
	} {
		record := Record{
			Node: "a", Sync: []Rule{{Primary: "a", Need: 1, Of: []string{"b", "c"}}},
			Next: []Attempt{{Rule: Rule{Primary: "b", Need: c.need, Of: c.of}}},
		}
		assert.Equal(t, c.want, record.CanCommitWith(c.running), name)
	}
	assert.False(t, (*Record)(nil).CanCommitWith([]string{"a", "b"}), "no record")
}
