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
)

// queues has a function for each walsender, which returns the length of its send queue after some time.
type queues []func(time.Duration) uint64

// sendingPrimary is a primary whose walsenders all serve the standby c.
type sendingPrimary struct {
	system.Postgres
	began  time.Time
	queues queues
}

func (p *sendingPrimary) SendQueue(pid int) uint64 { return p.queues[pid](time.Since(p.began)) }

func (p *sendingPrimary) WALSenders(context.Context) (senders []query.WALSender, _ error) {
	for pid := range p.queues {
		senders = append(senders, query.WALSender{PID: pid, Name: "c"})
	}
	return senders, nil
}

func (p *sendingPrimary) EndSender(pg.Worker) error {
	p.queues = nil
	return nil
}

func TestAStalledStandbyIsDisconnectedBeforeTheShutdown(t *testing.T) {
	full := func(time.Duration) uint64 { return 100 }
	empty := func(time.Duration) uint64 { return 0 }
	filling := func(d time.Duration) uint64 { return 1 + uint64(d/time.Second) }
	slow := func(d time.Duration) uint64 { return 100 - uint64(d/(5*time.Second)) }
	const switchover, limit = "promote_uname=a", 8050 * time.Millisecond
	for name, c := range map[string]struct {
		queues  queues
		lists   []string
		timeout time.Duration
		takes   time.Duration
		ended   bool
	}{
		"it takes nothing":          {queues: queues{full}, lists: []string{switchover}, takes: limit, ended: true},
		"its queue still fills":     {queues: queues{filling}, lists: []string{switchover}, takes: limit, ended: true},
		"it has taken all WAL":      {queues: queues{empty}, lists: []string{switchover}},
		"it is slow":                {queues: queues{slow}, lists: []string{switchover}, takes: 5 * time.Second},
		"it has reconnected":        {queues: queues{empty, full}, lists: []string{switchover}},
		"it is lost":                {queues: queues{full}, lists: []string{switchover, "stop_uname=c"}},
		"the primary stays stopped": {queues: queues{full}, lists: []string{switchover, "stop_uname=b"}},
		"no node is promoted":       {queues: queues{full}},
		"the timeout is short":      {queues: queues{full}, lists: []string{switchover}, timeout: 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, _ := agenttest.New(nil)
				p := &sendingPrimary{began: time.Now(), queues: c.queues}
				a.DB = p
				a.Wire()
				agenttest.NextAction(a, "notify", append(c.lists, "demote_uname=b", "slave_uname=a c")...)
				a.Req.Deadline = time.Now().Add(cmp.Or(c.timeout, time.Minute))
				assert.Equal(t, c.takes > 0, a.Server.DisconnectStalledStandbys(t.Context()),
					"another checkpoint is due")
				assert.Equal(t, c.takes, time.Since(p.began))
				assert.Equal(t, c.ended, p.queues == nil)
			})
		})
	}
}
