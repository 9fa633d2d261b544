package server_test

import (
	"cmp"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/wal"
)

const flushedByPrimary wal.LSN = 1000

// sendingPrimary has a walsender for each function, which tells how far the standby c has written after some time.
type sendingPrimary struct {
	system.Postgres
	began   time.Time
	written []func(time.Duration) wal.LSN
	state   string
	taken   bool // by the standby's host
}

func (p *sendingPrimary) HasDelivered(pg.Worker) bool { return p.taken }

func (p *sendingPrimary) Workers() ([]pg.Worker, error) {
	return []pg.Worker{{PID: 0, Kind: pg.Walsender}}, nil
}

func (p *sendingPrimary) WALSenders(context.Context) (senders []query.WALSender, _ error) {
	for pid := range p.written {
		senders = append(senders, query.WALSender{PID: pid, Name: "c"})
	}
	return senders, nil
}

func (p *sendingPrimary) EndSender(pg.Worker) error {
	p.written = nil
	return nil
}

type sendingConn struct {
	system.Conn
	primary *sendingPrimary
}

func (c sendingConn) Status(context.Context) (query.Status, error) {
	status := query.Status{Flush: flushedByPrimary}
	for _, written := range c.primary.written {
		lsn := written(time.Since(c.primary.began))
		status.Standbys = append(status.Standbys, query.Standby{ApplicationName: "c", State: c.primary.state, Write: &lsn})
	}
	return status, nil
}

func TestAStalledStandbyIsDisconnectedBeforeTheShutdown(t *testing.T) {
	type writers = []func(time.Duration) wal.LSN
	stalled := func(time.Duration) wal.LSN { return 10 }
	caughtUp := func(time.Duration) wal.LSN { return flushedByPrimary }
	slow := func(d time.Duration) wal.LSN { return 10 + wal.LSN(d/(5*time.Second)) }
	const switchover = "promote_uname=a"
	for name, c := range map[string]struct {
		written writers
		state   string
		taken   bool
		lists   []string
		timeout time.Duration
		takes   time.Duration
		ended   bool
	}{
		"it receives nothing":       {written: writers{stalled}, lists: []string{switchover}, takes: 8050 * time.Millisecond, ended: true},
		"it has all WAL":            {written: writers{caughtUp}, lists: []string{switchover}},
		"it is slow":                {written: writers{slow}, lists: []string{switchover}, takes: 5 * time.Second},
		"it waits for its disk":     {written: writers{stalled}, taken: true, lists: []string{switchover}},
		"it asks for no WAL":        {written: writers{stalled}, state: "startup", lists: []string{switchover}},
		"it has reconnected":        {written: writers{caughtUp, stalled}, lists: []string{switchover}},
		"it is lost":                {written: writers{stalled}, lists: []string{switchover, "stop_uname=c"}},
		"the primary stays stopped": {written: writers{stalled}, lists: []string{switchover, "stop_uname=b"}},
		"no node is promoted":       {written: writers{stalled}},
		"the timeout is short":      {written: writers{stalled}, lists: []string{switchover}, timeout: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, _ := agenttest.New(nil)
				p := &sendingPrimary{began: time.Now(), written: c.written, state: cmp.Or(c.state, "streaming"), taken: c.taken}
				a.DB = p
				a.Wire()
				agenttest.NextAction(a, "notify", append(c.lists, "demote_uname=b", "slave_uname=a c")...)
				a.Req.Deadline = time.Now().Add(cmp.Or(c.timeout, time.Minute))
				assert.Equal(t, c.ended, a.Server.DisconnectStalledStandbys(t.Context(), sendingConn{primary: p}))
				assert.Equal(t, c.takes, time.Since(p.began))
				assert.Equal(t, c.ended, p.written == nil)
			})
		})
	}
}
