package server_test

import (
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
		status.Standbys = append(status.Standbys, query.Standby{ApplicationName: "c", Write: &lsn})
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
		lists   []string
		timeout time.Duration
		takes   time.Duration
		ended   bool
	}{
		"it receives nothing":       {writers{stalled}, []string{switchover}, time.Minute, 8050 * time.Millisecond, true},
		"it has all WAL":            {writers{caughtUp}, []string{switchover}, time.Minute, 0, false},
		"it is slow":                {writers{slow}, []string{switchover}, time.Minute, 5 * time.Second, false},
		"it has reconnected":        {writers{caughtUp, stalled}, []string{switchover}, time.Minute, 0, false},
		"it is lost":                {writers{stalled}, []string{switchover, "stop_uname=c"}, time.Minute, 0, false},
		"the primary stays stopped": {writers{stalled}, []string{switchover, "stop_uname=b"}, time.Minute, 0, false},
		"no node is promoted":       {writers{stalled}, nil, time.Minute, 0, false},
		"the timeout is short":      {writers{stalled}, []string{switchover}, 10 * time.Second, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, _ := agenttest.New(nil)
				p := &sendingPrimary{began: time.Now(), written: c.written}
				a.DB = p
				a.Wire()
				agenttest.NextAction(a, "notify", append(c.lists, "demote_uname=b", "slave_uname=a c")...)
				a.Req.Deadline = time.Now().Add(c.timeout)
				a.Server.DisconnectStalledStandbys(t.Context(), sendingConn{primary: p})
				assert.Equal(t, c.takes, time.Since(p.began))
				assert.Equal(t, c.ended, p.written == nil)
			})
		})
	}
}
