package diverge_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// A diverged standby is stopped and cloned again. Compared with an old primary that still runs, or one that was
// promoted by hand, every standby that follows the cluster's primary looks diverged.
func TestWhoIsBelievedThatAStandbyHasDiverged(t *testing.T) {
	on := func(t wal.Timeline, ancestors ...wal.Ancestor) remote.Upstream {
		return remote.Upstream{
			Timeline: t, History: wal.History{Timeline: t, Ancestors: ancestors},
			Divergence: &remote.Divergence{Left: wal.Position{Timeline: 1, LSN: 0x100}, Bytes: 96},
		}
	}
	first, second := wal.Ancestor{Timeline: 1, End: 0x200}, wal.Ancestor{Timeline: 2, End: 0x300}
	tooSoon := wal.Ancestor{Timeline: 2, End: 0x280}
	primary := on(3, first, second)
	behind, pending, well := primary, primary, primary
	behind.Behind = true
	pending.Divergence = &remote.Divergence{Bytes: 96, Pending: true}
	well.Divergence = nil

	const record = "serial=4 timeline=3 node=a from=2@0/300,1@0/200 sync=a:0"
	const begun = "serial=4 timeline=2 node=c from=1@0/200 sync=c:0 next=a:0:2@0/300,1@0/200"
	cases := map[string]struct {
		record   string
		up       remote.Upstream
		promoted []string
		believed bool
	}{
		"the record's primary":                   {record, primary, nil, true},
		"nothing is the matter":                  {record, well, nil, false},
		"received, and not replayed yet":         {record, pending, nil, false},
		"an old primary":                         {record, on(2, first), nil, false},
		"promoted by hand, to the same number":   {record, on(3, first, tooSoon), nil, false},
		"promoted by hand, to a higher one":      {record, on(4, first, tooSoon), []string{"a"}, false},
		"its promotion is begun":                 {begun, primary, nil, false},
		"its promotion is begun, and it is up":   {begun, primary, []string{"a"}, true},
		"the promotion of another one is begun":  {begun, primary, []string{"c"}, false},
		"without a record":                       {"", primary, nil, true},
		"without a record, one that is behind":   {"", behind, nil, false},
		"with a record that is not to be read":   {"rubbish", primary, nil, false},
		"without a record, not replayed yet":     {"", pending, nil, false},
		"the record's primary, that is set back": {record, behind, nil, true},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			a, cluster := agenttest.New(nil)
			a.UseRunDir(t.TempDir())
			cluster.Record = c.record
			v := a.Divergence.Decide(t.Context(), diverge.NotStreaming, &diverge.Facts{
				Promoted: c.promoted, Answer: &diverge.Answer{Upstream: c.up},
			})
			assert.Equal(t, c.believed, v.Outcome == diverge.Diverged)
		})
	}
}

// endsAt is an instance whose WAL goes on from any fork to this position.
type endsAt struct {
	system.Postgres
	end wal.Position
}

func (e endsAt) EndAfter(context.Context, wal.Position, wal.History) wal.Position { return e.end }

func TestLongWALIsReadWhereABegunPromotionLeavesIt(t *testing.T) {
	partly := datadir.WALPosition{End: wal.Position{Timeline: 1, LSN: 0x100}}
	beyond, begun := wal.Position{Timeline: 1, LSN: 0x300}, wal.Position{Timeline: 2, LSN: 0x300}
	for end, want := range map[wal.Position]wal.Position{beyond: beyond, begun: partly.End} {
		a, _, record := agenttest.MonitoredWith(t, "c", "serial=4 timeline=1 node=c sync=c:0 next=a:0:1@0/200", nil)
		a.DB = endsAt{a.DB, end}
		a.Wire()
		assert.Equal(t, want, a.Divergence.EndPastFork(t.Context(), &record, wal.History{Timeline: 1}, partly), "%s",
			end)
	}
}
