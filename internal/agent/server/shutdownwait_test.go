package server

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
)

// want is the number of seconds after which a worker that makes no progress is overdue; -1 for not within a minute.
func TestHowLongAShutdownWaits(t *testing.T) {
	archiver := pg.Worker{PID: 1, Kind: pg.Archiver, Programs: []pg.Program{{PID: 9, Name: "cp"}}}
	hung := archiver
	hung.Waited = time.Minute
	sender := func(pid int) pg.Worker { return pg.Worker{PID: pid, Kind: pg.Walsender} }
	senders := map[int]query.WALSender{2: {Name: "b"}, 3: {Name: "pg_receivewal"}, 4: {Name: "b", Logical: true}}
	for _, c := range []struct {
		name        string
		worker      pg.Worker
		startsAgain bool
		leastWait   time.Duration
		nodes       []string
		want        int
	}{
		{"archive_command", archiver, true, 0, []string{"a", "b"}, 5},
		{"it has hung since before the shutdown", hung, true, 0, []string{"a", "b"}, 0},
		{"the same, and the node may stay away", hung, false, 0, []string{"a", "b"}, 5},
		{"archive_command, nobody waits for the role", archiver, true, 20 * time.Second, []string{"a", "b"}, 20},
		{"an archiver without a command ends by itself", pg.Worker{PID: 1, Kind: pg.Archiver}, true, 0, nil, -1},
		{"a standby, demoted", sender(2), true, 0, []string{"a", "b"}, 8},
		{"a standby, stopped: its WAL is here only", sender(2), false, 0, []string{"a", "b"}, -1},
		{"pg_receivewal", sender(3), false, 0, []string{"a", "b"}, 3},
		{"a subscription with a node's name", sender(4), false, 0, []string{"a", "b"}, 3},
		{"nobody knows who, stopped", sender(5), false, 0, []string{"a", "b"}, -1},
		{"the nodes are not known, stopped", sender(3), false, 0, nil, -1},
		{"the startup process", pg.Worker{PID: 6, Kind: pg.Startup}, true, 0, []string{"a", "b"}, -1},
	} {
		began := time.Now()
		wait := &shutdownWait{began: began, senders: senders, nodes: c.nodes, startsAgain: c.startsAgain,
			leastWait:  c.leastWait,
			activities: map[int]activity{}, attempts: map[int]int{}}
		got := -1
		for s := 0; s <= 60 && got < 0; s++ {
			if wait.isOverdue(c.worker, began.Add(time.Duration(s)*time.Second)) {
				got = s
			}
		}
		assert.Equal(t, c.want, got, c.name)
	}
}

func TestAShutdownDoesNotWaitForAFencedStandby(t *testing.T) {
	overdue := func(receiver string, members []string, reads bool) bool {
		wait := &shutdownWait{began: time.Now(), senders: map[int]query.WALSender{1: {Name: receiver}},
			nodes:   []string{"a", "b"},
			members: members, leastWait: time.Minute, activities: map[int]activity{}}
		worker := pg.Worker{PID: 1, Kind: pg.Walsender}
		assert.False(t, wait.isOverdue(worker, wait.began))
		if reads {
			worker.Doing = "streaming 0/2000000"
		}
		return wait.isOverdue(worker, wait.began.Add(externalReceiverTimeout))
	}
	assert.True(t, overdue("b", []string{"a"}, false))
	assert.False(t, overdue("b", []string{"a"}, true), "it still reads")
	assert.False(t, overdue("b", []string{"a", "b"}, false), "a member")
	assert.False(t, overdue("b", nil, false), "the members are not known")
	assert.False(t, overdue("barman", []string{"a"}, false), "no node")
}

func TestAnUnknownWALSenderIsEndedOnlyBesideALostNode(t *testing.T) {
	now := time.Now()
	var senders map[int]query.WALSender
	overdue := func(checkpointed time.Time, members ...string) bool {
		wait := &shutdownWait{began: now.Add(-30 * time.Second), senders: senders, checkpointed: checkpointed,
			nodes:   []string{"a", "b"},
			members: members, leastWait: time.Minute, activities: map[int]activity{}}
		return wait.isOverdue(pg.Worker{PID: 1, Kind: pg.Walsender}, now)
	}
	assert.True(t, overdue(now.Add(-blockerTimeout), "a"))
	assert.False(t, overdue(time.Time{}, "a"), "the checkpoint is still being written")
	assert.False(t, overdue(now.Add(-time.Second), "a"), "it has just been written")
	assert.False(t, overdue(now.Add(-blockerTimeout), "a", "b"), "no node is lost")
	assert.False(t, overdue(now.Add(-blockerTimeout)), "the members are not known")
	senders = map[int]query.WALSender{1: {Name: "a"}}
	assert.False(t, overdue(now.Add(-blockerTimeout), "a"), "it is known to serve a member")
}

func TestAnArchiverThatMakesProgressGetsMoreTime(t *testing.T) {
	began := time.Now()
	wait := &shutdownWait{began: began, activities: map[int]activity{}, attempts: map[int]int{}}
	w := pg.Worker{PID: 1, Kind: pg.Archiver, Programs: []pg.Program{{PID: 9, Name: "cp"}}}
	for s := range 8 {
		w.Doing = string(rune('a' + s)) // another file each second
		assert.False(t, wait.isOverdue(w, began.Add(time.Duration(s)*time.Second)), s)
	}
	assert.True(t, wait.isOverdue(w, began.Add(blockerTimeout)))
}
