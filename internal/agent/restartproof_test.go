package agent

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/crash"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

func TestARestartInPlaceNeedsProof(t *testing.T) {
	const end, reach, length = 0x5000100, 0x5004000, 30000
	flushed := func(lsn wal.LSN, tornLength uint32) func(*crash.RestartProof) {
		return func(p *crash.RestartProof) { p.Standbys[1].Flushed.LSN, p.Standbys[1].TornLength = lsn, tornLength }
	}
	answers := func(n int, rules string) func(*crash.RestartProof) {
		return func(p *crash.RestartProof) {
			p.Standbys, p.Record = p.Standbys[:n], "serial=2 timeline=2 node=b from=1@0/1000 "+rules
		}
	}
	const short, few = "its WAL is damaged or cut short", "expected enough to hold every commit"
	for name, c := range map[string]struct {
		change    func(*crash.RestartProof)
		objection string
	}{
		"all have the same":           {func(*crash.RestartProof) {}, ""},
		"one lags":                    {flushed(end-8, 0), ""},
		"one has more":                {flushed(end+8, 0), short + ": found its end at 0/5000100, expected 0/5000108, which c has flushed"},
		"one has the torn record":     {flushed(reach, length), ""},
		"one has more of it":          {flushed(reach+8, length), short},
		"its length is damaged here":  {flushed(reach, 100), short},
		"damage before a checkpoint":  {func(p *crash.RestartProof) { p.Checkpoint = end }, short},
		"one does not answer":         {func(p *crash.RestartProof) { p.Standbys[1].Err = errors.New("refused") }, "how far c has flushed: refused"},
		"one is on a later timeline":  {func(p *crash.RestartProof) { p.Standbys[1].Flushed.Timeline = 3 }, "found c on timeline 3"},
		"one that confirms is away":   {answers(1, "sync=b:1:a,c"), few},
		"both had to confirm":         {answers(1, "sync=b:2:a,c"), ""},
		"an earlier rule counts":      {answers(1, "sync=b:1:a sync=b:1:a,c"), few},
		"a promotion's rule counts":   {answers(1, "sync=b:1:a next=b:1:a,c:2@0/2000,1@0/1000"), few},
		"an outsider confirms":        {answers(2, "sync=b:1:a,c,barman"), few},
		"alone":                       {answers(0, "sync=b:1:b"), ""},
		"another node was alone":      {answers(0, "sync=b:1:b sync=a:1:a"), few},
		"asynchronous":                {answers(0, "sync=b:0"), ""},
		"no record":                   {func(p *crash.RestartProof) { p.Record = "" }, "found the cluster's record"},
		"another primary's record":    {func(p *crash.RestartProof) { p.Self = "d" }, "found the cluster's record"},
		"no record, without guard":    {func(p *crash.RestartProof) { p.Record, p.Guard = "", false }, ""},
		"one has more, without guard": {func(p *crash.RestartProof) { p.Standbys[0].Flushed.LSN, p.Guard = end+8, false }, short},
	} {
		at := wal.Position{Timeline: 2, LSN: end}
		p := crash.RestartProof{
			Self: "b", Guard: true, Record: followedByTwo().Record, Checkpoint: 0x5000028,
			Local:    pg.CrashEnd{End: at, Torn: pg.TornRecord{Begin: end, Length: length, Reach: reach}},
			Standbys: []crash.StandbyEnd{{Node: "a", Flushed: at}, {Node: "c", Flushed: at}},
		}
		c.change(&p)
		if c.objection == "" {
			assert.NoError(t, p.Objection(), name)
		} else {
			assert.ErrorContains(t, p.Objection(), c.objection, name)
		}
	}
}

func TestEveryStandbyThatRunsIsAsked(t *testing.T) {
	s := promotedOn("b")
	s.Instances[0].Failed = true
	s.Instances = append(s.Instances,
		crm.Instance{Resource: "pgsqld", Node: "d", Role: crm.RoleStopped, Pending: crm.Starting},
		crm.Instance{Resource: "pgsqld", Node: "e", Role: crm.RoleStopped},
		crm.Instance{Resource: "address", Node: "f", Role: crm.RoleStarted})
	assert.Equal(t, []string{"a", "c", "d"}, crash.RunningStandbys(s, "pgsqld", "b"))
}
