package diverge

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// world has every fact that a verdict may ask for.
type world struct {
	local  Local
	answer Answer
	record RecordRead
	stored election.Stored
}

// verdict gives Verdict the facts that it asks for, and returns the outcome and the order in which it asked.
func (w world) verdict(t *testing.T, o Occasion) (outcome Outcome, asked []Need) {
	t.Helper()
	f := Facts{Promoted: []string{"a"}}
	for {
		v := Verdict(o, f)
		require.NotContains(t, asked, v.Need, "a fact is asked for once")
		switch v.Need {
		case NeedNothing:
			return v.Outcome, asked
		case NeedLocal:
			f.Local = &w.local
		case NeedAnswer:
			f.Answer = &w.answer
		case NeedRecord:
			f.Record = &w.record
		case NeedStored:
			f.Stored = &w.stored
		}
		asked = append(asked, v.Need)
	}
}

// newWorld returns a cluster whose primary a left timeline 1 at 0/200, and a standby whose WAL ends at end on timeline
// 1.
func newWorld(t *testing.T, end wal.LSN) world {
	t.Helper()
	record, err := election.ParseRecord("serial=2 timeline=2 node=a from=1@0/200 sync=a:0")
	require.NoError(t, err)
	up := remote.Upstream{Timeline: 2, History: record.History, Compared: true}
	if end > 0x200 {
		up.Divergence = &remote.Divergence{Left: wal.Position{Timeline: 1, LSN: 0x200}, Bytes: uint64(end - 0x200)}
	}
	local := Local{
		Known: true, History: wal.History{Timeline: 1}, End: wal.Position{Timeline: 1, LSN: end}, Record: &record,
	}
	local.LocalWAL.Read = true
	return world{
		local: local, answer: Answer{Upstream: up}, record: RecordRead{Record: &record}, stored: election.Stored{
			Record: &record,
		},
	}
}

const beforeSwitchPoint, pastSwitchPoint = 0x100, 0x300

func TestVerdict(t *testing.T) {
	const u, f, d = Unknown, Follows, Diverged
	failed := errors.New("no answer in time")
	noAnswer := func(w *world) { w.answer = Answer{Err: failed} }
	oldPrimary := remote.Upstream{Timeline: 1, History: wal.History{Timeline: 1}, Compared: true}

	// The columns: BeforeStart, AfterStart, NotStreaming, StillNotStreaming, NewPrimary, HoldExpired, Halted, Voting,
	// RefusedTimeline.
	type row = [9]Outcome
	require.Len(t, rules, len(row{}))
	for name, c := range map[string]struct {
		end    wal.LSN
		change func(*world)
		want   row
	}{
		"it can follow":            {beforeSwitchPoint, func(*world) {}, row{f, u, u, u, f, u, f, u, f}},
		"it can follow, no answer": {beforeSwitchPoint, noAnswer, row{f, u, u, u, f, u, u, u, f}},
		"it can follow, old primary": {beforeSwitchPoint, func(w *world) {
			w.answer.Upstream = oldPrimary
		}, row{f, u, u, u, f, u, u, u, f}},
		"it can follow, end not read in time": {
			beforeSwitchPoint, func(w *world) { w.local.LocalWAL.Read = false }, row{f, u, u, u, f, u, f, u, u},
		},
		"on another timeline of the same number": {
			pastSwitchPoint,
			func(w *world) {
				w.local.History, w.local.End.Timeline = wal.History{Timeline: 2,
					Ancestors: []wal.Ancestor{{Timeline: 1, End: 0x100}}}, 2
				w.record.Record.History = wal.History{
					Timeline: 3, Ancestors: []wal.Ancestor{{Timeline: 1, End: 0x200}, {Timeline: 2, End: 0x400}},
				}
				w.answer.Upstream.Timeline, w.answer.Upstream.History = 3, w.record.Record.History
			},
			row{d, d, d, u, d, d, d, d, u},
		},
		"diverged":            {pastSwitchPoint, func(*world) {}, row{d, d, d, u, d, d, d, d, u}},
		"diverged, no answer": {pastSwitchPoint, noAnswer, row{d, d, u, d, f, d, u, d, u}},
		"diverged, files unreadable": {pastSwitchPoint, func(w *world) { w.local = Local{} }, row{
			u, d, d, u, d, u, d, u, u,
		}},
		"it can follow, record unreadable": {
			beforeSwitchPoint, func(w *world) { w.record = RecordRead{Err: failed} }, row{f, u, u, u, f, u, f, u, f},
		},
		"it can follow, has stored nothing, record unreadable": {
			beforeSwitchPoint, func(w *world) {
				w.stored, w.record = election.Stored{}, RecordRead{Err: failed}
			}, row{f, u, u, u, f, u, u, u, f},
		},
		"it can follow, and has voted for a successor in vain": {
			beforeSwitchPoint, func(w *world) { w.stored = w.stored.Voting(nil, "c") }, row{f, u, u, u, f, u, f, u, f},
		},
		"it can follow, has voted for a successor, record unreadable": {
			beforeSwitchPoint, func(w *world) {
				w.stored, w.record = w.stored.Voting(nil, "c"), RecordRead{Err: failed}
			}, row{f, u, u, u, f, u, u, u, f},
		},
		"it can follow, but a successor of that primary was told to promote": {
			beforeSwitchPoint,
			func(w *world) {
				at := wal.Position{Timeline: 2, LSN: 0x400}
				*w.record.Record = w.record.Record.Promoting(election.Vote{
					Node: "c", Position: at, History: w.record.Record.History,
				},
					election.Rule{})
			},
			row{f, u, u, u, f, u, u, u, f},
		},
		"diverged, not replayed yet": {
			pastSwitchPoint, func(w *world) {
				w.answer.Upstream.Divergence.Pending = true
			}, row{d, u, u, u, u, d, d, d, u},
		},
		"diverged, end not read in time": {
			pastSwitchPoint, func(w *world) {
				w.answer.Upstream.Divergence.Unread = true
			}, row{d, d, d, u, d, d, u, d, u},
		},
		"diverged, no record": {
			pastSwitchPoint, func(w *world) {
				w.record, w.local.Record = RecordRead{}, nil
			}, row{d, d, d, u, d, u, d, u, u},
		},
		"diverged, record unreadable": {
			pastSwitchPoint, func(w *world) {
				w.record, w.local.Record = RecordRead{Err: failed}, nil
			}, row{d, u, u, u, u, u, u, u, u},
		},
		"diverged, record from before the promotion": {
			pastSwitchPoint,
			func(w *world) { *w.record.Record = election.Record{Serial: 1, Node: "b", History: w.local.History} },
			row{d, u, u, u, f, u, u, u, u},
		},
		"diverged, and the promoted node still replays": {
			pastSwitchPoint,
			func(w *world) {
				before := election.Record{Serial: 1, Node: "b", History: w.local.History}
				*w.record.Record = before.Promoting(
					election.Vote{Node: "a", Position: wal.Position{Timeline: 1, LSN: 0x200}}, election.Rule{})
				w.answer.Upstream = oldPrimary
			},
			row{d, u, u, u, f, u, u, d, u},
		},
		"diverged only by the record": {
			pastSwitchPoint, func(w *world) { w.answer.Upstream.Divergence = nil }, row{f, u, u, u, f, d, f, d, u},
		},
		"diverged only from a primary that the record lacks": {
			beforeSwitchPoint,
			func(w *world) {
				w.answer.Upstream = oldPrimary
				w.answer.Upstream.Divergence = &remote.Divergence{Bytes: 1}
			},
			row{f, u, u, u, f, u, u, u, f},
		},
	} {
		w := newWorld(t, c.end)
		c.change(&w)
		var got row
		for o := range got {
			got[o], _ = w.verdict(t, Occasion(o))
		}
		assert.Equal(t, c.want, got, name)
	}
}

// Each fact costs a call, so a verdict asks only for those that it needs.
func TestVerdictAsksForFewFacts(t *testing.T) {
	for o, want := range map[Occasion][]Need{
		BeforeStart: {NeedLocal}, AfterStart: {NeedAnswer}, NotStreaming: {NeedAnswer}, StillNotStreaming: {NeedAnswer},
		NewPrimary: {NeedAnswer}, HoldExpired: {NeedLocal}, Halted: {NeedAnswer, NeedStored}, Voting: {NeedLocal},
		RefusedTimeline: {NeedLocal},
	} {
		_, asked := newWorld(t, beforeSwitchPoint).verdict(t, o)
		assert.Equal(t, want, asked, "occasion %d", o)
	}
	_, asked := newWorld(t, pastSwitchPoint).verdict(t, BeforeStart)
	assert.Equal(t, []Need{NeedLocal, NeedAnswer, NeedRecord}, asked,
		"the record is read again after the primary has answered")
}
