package slots_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

const timelineBegin = 500

func (i *instance) SetSlotFailover(_ context.Context, slot string) error {
	i.changed = append(i.changed, slot)
	return nil
}

func (i *instance) AdvancePrimarySlot(_ context.Context, slot string, to wal.LSN) error {
	i.changed = append(i.changed, slot+" "+to.String())
	return nil
}

func (*instance) History(t wal.Timeline) (wal.History, error) {
	return wal.History{Timeline: 1}.After(t, timelineBegin), nil
}

func TestWhichSlotsGetFailover(t *testing.T) {
	type scene struct {
		*agenttest.Agent
		found  *logical.State
		slot   *logical.Slot
		status *query.Status
	}
	for name, c := range map[string]struct {
		change func(scene)
		gets   bool
	}{
		"by default":      {func(scene) {}, true},
		"synchronous":     {func(s scene) { s.status.SynchronousStandbyNames = "ANY 1 (a, c)" }, true},
		"two-phase on 18": {func(s scene) { s.slot.TwoPhase, s.found.Version = true, 180001 }, true},
		"two-phase on 17": {func(s scene) { s.slot.TwoPhase = true }, false},
		"in use":          {func(s scene) { s.slot.Resting = false }, false},
		"streaming":       {func(s scene) { s.slot.Resting, s.slot.Streams = false, true }, true},
		"streaming, after a failure": {func(s scene) {
			s.slot.Resting, s.slot.Streams = false, true
			s.Remember(func(m *assembly.ActionState) { m.ConsumersFailedAt = time.Now() })
		}, false},
		"one of two that stream": {func(s scene) {
			s.slot.Resting, s.slot.Streams = false, true
			s.found.Slots = append(s.found.Slots, logical.Slot{Name: "other", Valid: true, Streams: true})
		}, true},
		"invalid":            {func(s scene) { s.slot.Valid = false }, false},
		"physical":           {func(s scene) { s.slot.Physical = true }, false},
		"for a table's copy": {func(s scene) { s.slot.Name = "pg_16390_sync_16385_7412" }, false},
		"turned off":         {func(s scene) { s.Conf.LogicalFailover = false }, false},
		"nobody copies":      {func(s scene) { s.found.Copies = false }, false},
		"no member slots":    {func(s scene) { s.found.NoLimit = true }, false},
		"the user's setting": {func(s scene) { s.found.Setting = "gone" }, false},
		"an outsider":        {func(s scene) { s.status.SynchronousStandbyNames = "ANY 2 (a, c, cdc)" }, false},
		"taken away": {func(s scene) {
			s.slot.Failover = true
			s.Consumers.MonitorPrimary(t.Context(), *s.status)
			s.slot.Failover = false
		}, false},
	} {
		a, db := newAgent()
		a.Conf.LogicalFailover, a.Conf.LogicalFailoverSet = true, false
		db.found.Setting, db.found.Copies = "", true
		db.found.Slots = []logical.Slot{{Name: "cdc", Valid: true, Resting: true}}
		status := query.Status{MayCopySlots: true}
		c.change(scene{a, &db.found, &db.found.Slots[0], &status})
		a.Consumers.MonitorPrimary(t.Context(), status)
		assert.Equal(t, c.gets, len(db.changed) == 1, name)
	}
}

func TestThePrimarysSlotIsAdvancedToACopy(t *testing.T) {
	for name, c := range map[string]struct {
		here, there wal.LSN
		busy        bool
		want        []string
	}{
		"behind, once":         {here: 256, there: 100, want: []string{"cdc 0/100"}},
		"behind, after a read": {here: 256, there: 100, busy: true, want: []string{"cdc 0/100"}},
		"level":                {here: 256, there: 256},
		"being made":           {here: 256},
		"past the timeline":    {here: timelineBegin + 1, there: 100},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, db := newAgent()
			db.found.Slots = []logical.Slot{{Name: "cdc", Valid: true, Failover: true, Synced: true, Confirmed: c.here}}
			for _, busy := range []bool{c.busy, false} {
				db.primary.Slots = []logical.Slot{
					{Name: "cdc", Valid: true, Failover: true, Confirmed: c.there, Resting: !busy},
				}
				a.Consumers.MonitorStandby(t.Context(), query.Status{
					InRecovery: true, Receiver: &query.Receiver{Status: "streaming", Timeline: 2},
				})
				assert.False(t, busy && len(db.changed) > 0, name)
				time.Sleep(time.Minute)
			}
			assert.Equal(t, c.want, db.changed, name)
		})
	}
}
