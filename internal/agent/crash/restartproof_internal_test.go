package crash

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/wal"
)

func TestARestartInPlaceNeedsProof(t *testing.T) {
	const end, reach, length = 0x5000100, 0x5004000, 30000
	flushed := func(lsn wal.LSN, tornLength uint32) func(*restartProof) {
		return func(p *restartProof) { p.standbys[1].flushed.LSN, p.standbys[1].tornLength = lsn, tornLength }
	}
	answers := func(n int, rules string) func(*restartProof) {
		return func(p *restartProof) {
			p.standbys, p.record = p.standbys[:n], "serial=2 timeline=2 node=b from=1@0/1000 "+rules
		}
	}
	aloneAfterHolding := func(lsn wal.LSN) func(*restartProof) {
		return func(p *restartProof) { answers(0, "sync=b:1:b")(p); p.flushed = lsn }
	}
	const short, few = "its WAL is damaged or cut short", "expected enough to hold every commit"
	for name, c := range map[string]struct {
		change    func(*restartProof)
		objection string
	}{
		"all have the same": {func(*restartProof) {}, ""},
		"one lags":          {flushed(end-8, 0), ""},
		"one has more": {flushed(end+8, 0),
			short + ": found its end at 0/5000100, expected 0/5000108, which c has flushed"},
		"one has the torn record":    {flushed(reach, length), ""},
		"one has more of it":         {flushed(reach+8, length), short},
		"its length is damaged here": {flushed(reach, 100), short},
		"damage before a checkpoint": {func(p *restartProof) { p.checkpoint = end }, short},
		"a monitor has seen as much": {func(p *restartProof) { p.flushed = end }, ""},
		"a monitor has seen more": {aloneAfterHolding(end + 8),
			short + ": found its end at 0/5000100, expected 0/5000108, which a monitor"},
		"a monitor has noted no LSN": {aloneAfterHolding(election.FlushedLSNUnknown), ""},
		"one does not answer": {func(p *restartProof) {
			p.standbys[1].err = errors.New("refused")
		}, "how far c has flushed: refused"},
		"one is on a later timeline": {func(p *restartProof) {
			p.standbys[1].flushed.Timeline = 3
		}, "found c on timeline 3"},
		"one that confirms is away": {answers(1, "sync=b:1:a,c"), few},
		"both had to confirm":       {answers(1, "sync=b:2:a,c"), ""},
		"an earlier rule counts":    {answers(1, "sync=b:1:a sync=b:1:a,c"), few},
		"a promotion's rule counts": {answers(1, "sync=b:1:a next=b:1:a,c:2@0/2000,1@0/1000"), few},
		"an outsider confirms":      {answers(2, "sync=b:1:a,c,barman"), few},
		"alone":                     {answers(0, "sync=b:1:b"), ""},
		"another node was alone":    {answers(0, "sync=b:1:b sync=a:1:a"), few},
		"asynchronous":              {answers(0, "sync=b:0"), ""},
		"no record":                 {func(p *restartProof) { p.record = "" }, "found the promotion record"},
		"another primary's record":  {func(p *restartProof) { p.self = "d" }, "found the promotion record"},
		"no record, without guard":  {func(p *restartProof) { p.record, p.guard = "", false }, ""},
		"one has more, without guard": {func(p *restartProof) {
			p.standbys[0].flushed.LSN, p.guard = end+8, false
		}, short},
	} {
		at := wal.Position{Timeline: 2, LSN: end}
		p := restartProof{
			self: "b", guard: true, record: "serial=2 timeline=2 node=b from=1@0/1000 sync=b:1:a,c",
			checkpoint: 0x5000028,
			local:      pg.CrashEnd{End: at, Torn: pg.TornRecord{Begin: end, Length: length, Reach: reach}},
			standbys:   []standbyEnd{{node: "a", flushed: at}, {node: "c", flushed: at}},
		}
		c.change(&p)
		if c.objection == "" {
			assert.NoError(t, p.objection(), name)
		} else {
			assert.ErrorContains(t, p.objection(), c.objection, name)
		}
	}
}
