package election

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"pgsqlms/internal/pg/wal"
)

// A promotion is recorded before its timeline is known; the new primary adds that.
func TestPromotionInTheRecord(t *testing.T) {
	first := (*Record)(nil).Promoted("n1", history(2, wal.Ancestor{Timeline: 1, End: 0x1000000}), Rule{})
	assert.Equal(t, []Promotion{{Timeline: 2, To: "n1"}}, first.Past)
	first.SetCause(CauseNoPrimary, "", 1700000000)

	winner := Vote{Node: "n2", Position: wal.Position{Timeline: 2, LSN: 0x2000000}, History: first.History}
	begun := first.Promoting(winner, Rule{})
	begun = begun.WithPromotion(Promotion{
		Time: 1700000100, From: "n1", To: "n2", Lost: Loss{Bytes: 40, Known: true, Settled: true},
	})
	const told = " past=0:1700000100:n1:n2:%:%:40+,2:1700000000:%:n1:noprimary:%:?-"
	assert.Contains(t, begun.String(), told)
	read, err := ParseRecord(begun.String())
	require.NoError(t, err)
	assert.Equal(t, begun, read)

	h := first.History.After(3, 0x2000000)
	ended := read.Promoted("n2", h, Rule{})
	ended.SetCause(CauseFenced, "", 5)
	want := Promotion{
		Timeline: 3, Time: 1700000100, From: "n1", To: "n2", Cause: CauseFenced, Lost: Loss{
			Bytes: 40, Known: true, Settled: true,
		},
	}
	assert.Equal(t, []Promotion{want, first.Past[0]}, ended.Past)
	ended.SetCause(CauseMoved, "x", 5)
	assert.Equal(t, want, ended.Past[0], "what is known stays")

	same, changed := ended.Update(Rule{Need: 1, Of: names("n1")}, 0, nil)
	require.True(t, changed)
	assert.Equal(t, ended.Past, same.Past)
}

// Of two unfinished promotions, the record keeps the one whose timeline leads to the new one, and drops the other.
func TestPromotionsBegunAndLost(t *testing.T) {
	h := history(2, wal.Ancestor{Timeline: 1, End: 0x1000000})
	r := (*Record)(nil).Promoted("n1", h, Rule{})
	for _, node := range names("n2", "n3") {
		r = r.Promoting(Vote{Node: node, Position: wal.Position{Timeline: 2, LSN: 0x2000000 + wal.LSN(len(r.Next))<<24},
			History: h}, Rule{})
		r = r.WithPromotion(Promotion{Time: 7, From: "n1", To: node})
	}
	ended := r.Promoted("n1", h.After(4, 0x3000000).After(5, 0x4000000), Rule{})
	var shown []string
	for _, p := range ended.Past {
		shown = append(shown, p.Timeline.String()+p.From+p.To)
	}
	assert.Equal(t, names("5n1n1", "4n1n3", "2n1"), shown)
}

func TestAPromotionNamesThoseThatItHasGivenUp(t *testing.T) {
	h := history(2, wal.Ancestor{Timeline: 1, End: 0x1000000})
	r := (*Record)(nil).Promoted("n1", h, Rule{})
	for n, node := range names("n2", "n1") {
		r = r.Promoting(Vote{Node: node, Position: wal.Position{Timeline: 2, LSN: 0x2000000 + wal.LSN(n)<<24},
			History: h}, Rule{})
		r = r.WithPromotion(Promotion{Time: 7, To: node})
	}
	read, err := ParseRecord(r.Promoted("n1", h.After(4, 0x3000000), Rule{}).String())
	require.NoError(t, err)
	assert.Equal(t, []GivenUp{{Node: "n2", At: wal.Position{Timeline: 2, LSN: 0x2000000}}}, read.Past[0].GivenUp)
	assert.Empty(t, r.Promoted("n1", h.After(3, 0x2000000).After(4, 0x3000000), Rule{}).Past[0].GivenUp,
		"n1 continues its timeline")
}

func TestPastIsBounded(t *testing.T) {
	h := history(1)
	var r Record
	long := strings.Repeat("x", 200)
	for range 40 {
		h = h.After(h.Timeline+1, wal.LSN(h.Timeline)<<24)
		r = r.Promoted("n1", h, Rule{})
		r.SetCause(CauseMoved, long, 1)
	}
	assert.Less(t, len(r.String()), 2500)
	read, err := ParseRecord(r.String())
	require.NoError(t, err)
	assert.Len(t, read.Past, 7)
	assert.Equal(t, wal.Timeline(41), read.Past[0].Timeline)

	r.Past = []Promotion{{To: strings.Repeat("y", 2000)}}
	assert.NotContains(t, r.String(), "past=")
}

// Entries of past that cannot be parsed are skipped, and the record remains valid.
func TestPastThatIsNotUnderstood(t *testing.T) {
	const record = "serial=1 timeline=5 node=n1 past="
	for past, kept := range map[string]int{
		"x": 0, ",": 0, "5:1:n1:n2:fenced:%:?+:more": 1, "5:1:n1:n2:fenced:%:?": 0, "5:1:n1:n2:fenced:%:": 0,
		"5:x:n1:n2:fenced:%:0+": 0, "5:1:n1:n!:fenced:%:0+,4:1:n1:n2:later:%:0+": 1,
	} {
		r, err := ParseRecord(record + past)
		require.NoError(t, err, past)
		assert.Len(t, r.Past, kept, past)
	}
}

func TestPromotionText(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		p := Promotion{
			Timeline: wal.Timeline(rapid.Uint32().Draw(t, "timeline")), Time: rapid.Int64Min(0).Draw(t, "time"),
			From: rapid.String().Draw(t, "from"),
			To:   rapid.String().Draw(t, "to"), Cause: Cause(rapid.String().Draw(t, "cause")),
			Subject: rapid.String().Draw(t, "subject"),
			Lost:    Loss{Settled: rapid.Bool().Draw(t, "settled")},
		}
		if rapid.Bool().Draw(t, "known") {
			p.Lost.Known, p.Lost.Bytes = true, rapid.Uint64().Draw(t, "bytes")
		}
		require.True(t, isPlain(p.text()))
		require.Equal(t, []Promotion{p}, readPast(p.text()))
	})
}

func TestANodeKeepsFailingBack(t *testing.T) {
	const failed, back, recovered = "2:1:a:b:failed:%:0+,", "2:1:b:a:switched:%:0+,", "2:1:a:a:recovered:%:0+,"
	for past, want := range map[string]bool{
		failed + back + failed + back + failed:                   true,
		failed + recovered + back + failed + back + failed:       true,
		failed + back + failed:                                   false,
		back + failed + back + failed + back + failed:            false,
		failed + "2:1:b:a:failed:%:0+," + failed + back + failed: false,
	} {
		require.Equal(t, want, Record{Past: readPast(past)}.KeepsFailingBack("a"), past)
	}
}

func TestAPromotionNamesAbsentNodesThatAStandbyHasVotedFor(t *testing.T) {
	r := recordOf(t, "serial=5 timeline=1 node=n1 sync=n1:1:n2,n3,n4")
	me := Vote{Node: "n2", Position: wal.Position{Timeline: 1, LSN: 0x2000000}}
	givenUp := r.UnrecordedPromotions(me, []Vote{{Node: "n1"}}, map[string]StoredSummary{
		"n1": {VotedFor: CandidateTerms{"n2": 1, "n3": 1, "n4": 1}}, // the primary, at its shutdown
		"n2": {VotedFor: CandidateTerms{"n1": 1, "n2": 2, "n3": 1}},
	}, nil)
	begun := r.WithPromotion(Promotion{To: "n2", GivenUp: givenUp})
	p := recordOf(t, begun.Promoted("n2", r.History.After(4, 0x2000000), Rule{Primary: "n2"}).String()).Past[0]
	assert.Len(t, p.GivenUp, 1)
	assert.True(t, p.GaveUpUnrecorded("n3", 1))
}

// n2 needs no other vote while commits wait for it alone.
func TestAPromotionNamesAbsentNodesThatCouldElectThemselves(t *testing.T) {
	for list, named := range map[string]bool{"n2": true, "n2,n3": false} {
		r := recordOf(t, "serial=5 timeline=1 node=n1 sync=n1:1:"+list)
		vote := func(node string) Vote {
			at := wal.Position{Timeline: 1, LSN: 0x2000000}
			return Vote{
				Node: node, Position: at, History: r.History, Serial: 5, StoredSummary: &StoredSummary{
					Version: r.Version(),
				},
			}
		}
		q := Question{
			Candidate: vote("n1"), Others: []Vote{vote("n3")}, Record: r, Guard: true,
			Setup: Setup{SyncMode: Strict, Nodes: []string{"n1", "n2", "n3"}},
		}
		o := Decide(q)
		require.Equal(t, "n1", o.Winner, list)
		p := Promotion{GivenUp: r.UnrecordedPromotions(q.Candidate, q.Others, nil, o.Unnoticed())}
		assert.Equal(t, named, p.GaveUpUnrecorded("n2", 1), list)
	}
}
