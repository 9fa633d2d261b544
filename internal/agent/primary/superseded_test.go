package primary_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

type promotedInstance struct {
	agenttest.FakeInstance
	history  wal.History
	shutDown bool
}

func (p *promotedInstance) History(wal.Timeline) (wal.History, error) { return p.history, nil }

func (p *promotedInstance) Shutdown(context.Context, pg.ShutdownMode) error {
	p.shutDown = true
	return nil
}

// b was frozen during its promotion and reported as fenced. It has followed a before its own promotion took effect.
func TestACandidateThatWasOvertakenIsShutDown(t *testing.T) {
	const ofA = "serial=7 timeline=3 node=a from=1@0/10 sync=a:1:b,c"
	first := wal.History{Timeline: 1}
	afterA := first.After(3, 0x10).After(4, 0x20)
	for name, c := range map[string]struct {
		begun    uint64
		history  wal.History
		shutDown bool
	}{
		"overtaken":                {6, afterA, true},
		"elected after a":          {8, afterA, false},
		"promoted by hand":         {0, afterA, false},
		"a's timeline is given up": {6, first.After(4, 0x10), false},
	} {
		a, _, _ := agenttest.MonitoredWith(t, "b", ofA, nil)
		db := &promotedInstance{history: c.history}
		a.DB = db
		a.UseRequest(agenttest.PromotedMonitor())
		a.Wire()
		a.Records.NoteBegun(election.Record{Serial: c.begun})
		a.RememberPromotion()
		err := a.Primary.RefuseSuperseded(t.Context(), query.Status{Current: wal.Position{Timeline: 4}})
		assert.Equal(t, c.shutDown, err != nil, name)
		assert.Equal(t, c.shutDown, db.shutDown, name)
	}
}
