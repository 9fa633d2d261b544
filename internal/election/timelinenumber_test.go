package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/wal"
)

func TestTakenAreAllTimelinesThatAnybodyMayHaveBegun(t *testing.T) {
	on := func(node string, timeline wal.Timeline) Vote {
		return Vote{
			Node: node, Position: wal.Position{Timeline: timeline, LSN: 500}, History: wal.History{Timeline: timeline},
		}
	}
	attempt := func(node string) Attempt { return Attempt{Rule: Rule{Primary: node}} }
	recorded := func(timeline wal.Timeline, next ...Attempt) *Record {
		return &Record{History: wal.History{Timeline: timeline}, Next: next}
	}
	me := on("n1", 4)
	assert.EqualValues(t, 4, HighestTimeline(me, nil, nil))
	assert.EqualValues(t, 4, HighestTimeline(me, nil, recorded(4)))
	assert.EqualValues(t, 5, HighestTimeline(me, nil, recorded(5)), "the record's is later")
	assert.EqualValues(t, 6, HighestTimeline(me, []Vote{on("n3", 6)}, recorded(4)), "somebody promoted by hand")
	assert.EqualValues(t, 5, HighestTimeline(me, nil, recorded(4, attempt("n2"))),
		"n2 was told to promote, and nothing is heard of it")
	assert.EqualValues(t, 5, HighestTimeline(me, []Vote{on("n2", 4)}, recorded(4, attempt("n2"))),
		"n2 may have only the history file")
	assert.EqualValues(t, 5, HighestTimeline(me, []Vote{on("n2", 5)}, recorded(4, attempt("n2"))), "n2 has begun it")
	assert.EqualValues(t, 4, HighestTimeline(me, nil, recorded(4, attempt("n1"))),
		"PostgreSQL sees this node's own files")
	old, later := on("n2", 4), recorded(4, attempt("n2"))
	later.Serial, me.Serial = 2, 2
	assert.EqualValues(t, 5, HighestTimeline(me, []Vote{old}, later),
		"n2's vote was left over from before it was told to promote")
}

func TestAPromotionGoesPastWhatAnEarlierOneSkipped(t *testing.T) {
	first := (*Record)(nil).Promoted("n1", wal.History{Timeline: 4}, Rule{})
	on := func(node string, serial uint64) Vote {
		return Vote{Node: node, Position: wal.Position{Timeline: 4, LSN: 500}, History: first.History, Serial: serial}
	}
	begun := first.Promoting(on("n2", 1), Rule{})
	assert.Equal(t, begun, begun.Skipping(4, 4), "nothing was skipped")
	r, err := ParseRecord(begun.Skipping(4, 8).String())
	require.NoError(t, err)

	assert.EqualValues(t, 9, HighestTimeline(on("n3", 2), nil, &r), "n2 may have begun timeline 9")
	assert.EqualValues(t, 9, HighestTimeline(on("n3", 2), []Vote{on("n2", 2)}, &r), "n2 may have its history file")
	assert.EqualValues(t, 10, highestTimelineBefore(1, &r),
		"a promotion that the CIB has lost may have begun timeline 10")
	assert.EqualValues(t, 9, r.Promoted("n1", first.History, Rule{}).Reserved, "the old primary has stayed")
	assert.Zero(t, r.Promoted("n2", first.History.After(9, 500), Rule{}).Reserved)
}

func TestAPrimaryThatWasStillPromotingIsNotTakenForItsSuccessor(t *testing.T) {
	on := func(node string) Vote {
		return Vote{Node: node, Position: wal.Position{Timeline: 4, LSN: 500}, History: wal.History{Timeline: 4}}
	}
	r := (*Record)(nil).Promoted("n1", wal.History{Timeline: 4}, Rule{})
	assert.Zero(t, r.TimelineReplacedBy("n1"))
	assert.EqualValues(t, 4, r.TimelineReplacedBy("n2"))

	begun := wal.Timeline(4)
	for _, candidate := range []string{"n3", "n1", "n2"} {
		last := HighestTimeline(on(candidate), nil, &r)
		assert.Equal(t, begun, r.TimelineReplacedBy(candidate), "before %s writes", candidate)
		r = r.Promoting(on(candidate), Rule{})
		r = r.Skipping(4, last)
		assert.Equal(t, last, r.TimelineReplacedBy(candidate), "after %s has written", candidate)
		begun = last + 1
	}
}

func TestNodesInDoubtBeginDifferentTimelines(t *testing.T) {
	for last := wal.Timeline(1); last < 10; last++ {
		begun := map[wal.Timeline]string{last + 1: "a node in no doubt"}
		for node, nodes := range map[string][]string{
			"n1": names("n3", "n2", "n1"), "n2": names("n1", "n2", "n3"), "n3": names("n2", "n1"),
		} {
			own := SkipToOwnTimeline(last+1, node, nodes) + 1
			assert.NotContains(t, begun, own, "%s after %d", node, last)
			assert.True(t, own > last && own <= last+4, "%s begins %d after %d", node, own, last)
			begun[own] = node
		}
	}
}

func TestATakeoverIsKnownByItsNumber(t *testing.T) {
	first := wal.History{Timeline: 1}
	restarted := first.After(2, 200)
	r := &Record{History: restarted}
	assert.True(t, r.IsTakenOverBy(restarted.After(13, 300)))
	assert.True(t, r.IsTakenOverBy(restarted.After(13, 300).After(14, 400)), "and has switched over since")
	assert.True(t, r.IsTakenOverBy(first.After(12, 100)), "before this site has restarted")
	assert.False(t, r.IsTakenOverBy(restarted.After(12, 300)))
	assert.False(t, r.IsTakenOverBy(restarted.After(5, 300).After(13, 400)))
	assert.False(t, (&Record{History: restarted, Reserved: 13}).IsTakenOverBy(restarted.After(13, 300)),
		"a promotion of this cluster")
	own := first.After(12, 100)
	assert.False(t, (&Record{History: own}).IsTakenOverBy(own.After(13, 200)), "this site's own takeover")
}
