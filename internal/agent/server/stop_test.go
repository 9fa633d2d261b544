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
	checkpoint time.Duration // how long the shutdown checkpoint takes; zero if it does not begin
	senders    []pg.Worker
	ended      map[int]time.Duration // when, by PID
}

func (p *stalledPrimary) Shutdown(context.Context, pg.ShutdownMode) error { return nil }
func (p *stalledPrimary) Workers() ([]pg.Worker, error)                   { return slices.Clone(p.senders), nil }

func (p *stalledPrimary) Processes() (pg.Processes, error) {
	return pg.Processes{Postmaster: len(p.senders)}, nil
}

func (p *stalledPrimary) Control(context.Context) (datadir.ControlData, error) {
	switch {
	case p.checkpoint == 0:
		return datadir.ControlData{State: datadir.StateInProduction}, nil
	case time.Since(p.began) <= p.checkpoint:
		return datadir.ControlData{State: datadir.StateShuttingDown}, nil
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
		checkpoint   time.Duration
		sentToC      string
		endsB, endsC time.Duration
	}{
		"neither reads":     {0, "0/2000000", 8 * time.Second, 8 * time.Second},
		"b waits for c":     {0, "0/1000000", 16 * time.Second, 8 * time.Second},
		"a slow checkpoint": {30 * time.Second, "0/2000000", 38 * time.Second, 38 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, _ := agenttest.New(nil)
				p := &stalledPrimary{began: time.Now(), checkpoint: c.checkpoint, ended: map[int]time.Duration{}, senders: []pg.Worker{
					{PID: 2, Kind: pg.Walsender, Doing: "replicator 10.0.0.2(4711) streaming 0/2000000"},
					{PID: 3, Kind: pg.Walsender, Doing: "replicator 10.0.0.3(4711) streaming " + c.sentToC},
				}}
				a.DB = p
				a.Wire()
				agenttest.NextAction(a, "demote", "available_uname=a b c", "demote_uname=a", "promote_uname=b")
				require.NoError(t, a.Server.ShutDownForDemotion(t.Context(), map[int]query.WALSender{2: {Name: "b"}, 3: {Name: "c"}}))
				assert.Equal(t, map[int]time.Duration{2: c.endsB, 3: c.endsC}, p.ended)
			})
		})
	}
}
