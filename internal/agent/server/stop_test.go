package server_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// stalledPrimary is a primary whose walsenders never send more. Its shutdown ends when all of them have been ended.
type stalledPrimary struct {
	system.Postgres
	began      time.Time
	state      datadir.State // until the shutdown checkpoint is written
	checkpoint time.Duration // when that is
	blocked    int           // the walsender whose socket is full
	senders    []pg.Worker
	ended      map[int]time.Duration // when, by PID
}

func (p *stalledPrimary) Shutdown(context.Context, pg.ShutdownMode) error { return nil }
func (p *stalledPrimary) Workers() ([]pg.Worker, error)                   { return slices.Clone(p.senders), nil }
func (p *stalledPrimary) HasDelivered(w pg.Worker) bool                   { return w.PID != p.blocked }

func (p *stalledPrimary) Processes() (pg.Processes, error) {
	return pg.Processes{Postmaster: len(p.senders)}, nil
}

func (p *stalledPrimary) Control(context.Context) (datadir.ControlData, error) {
	if time.Since(p.began) <= p.checkpoint {
		return datadir.ControlData{State: p.state}, nil
	}
	return datadir.ControlData{State: datadir.StateShutDown}, nil
}

func (p *stalledPrimary) EndSender(ended pg.Worker) error {
	p.ended[ended.PID] = time.Since(p.began)
	p.senders = slices.DeleteFunc(p.senders, func(w pg.Worker) bool { return w.PID == ended.PID })
	return nil
}

func TestAStandbyIsSilentOnlyWhileItHasWALToReceive(t *testing.T) {
	for name, c := range map[string]struct {
		state      datadir.State
		checkpoint time.Duration
		endsTarget time.Duration
	}{
		"the checkpoint is written at once": {datadir.StateShuttingDown, 0, 8 * time.Second},
		"it is slow":                        {datadir.StateShuttingDown, 30 * time.Second, 38 * time.Second},
		"it begins late":                    {datadir.StateInProduction, 30 * time.Second, 38 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, _ := agenttest.New(nil)
				p := &stalledPrimary{began: time.Now(), state: c.state, checkpoint: c.checkpoint, blocked: 3,
					ended:   map[int]time.Duration{},
					senders: []pg.Worker{{PID: 2, Kind: pg.Walsender}, {PID: 3, Kind: pg.Walsender}}}
				a.DB = p
				a.Wire()
				agenttest.NextAction(a, "demote", "available_uname=a b c", "demote_uname=b", "promote_uname=a")
				ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
				defer cancel()
				require.NoError(t, a.Server.ShutDownForDemotion(ctx, map[int]query.WALSender{
					2: {Name: "a"}, 3: {Name: "c"},
				}))
				assert.Equal(t, map[int]time.Duration{2: c.endsTarget, 3: 8 * time.Second}, p.ended)
			})
		})
	}
}
