package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/pg"
)

// A fast shutdown ends the sessions at once and then waits, without a bound of its own, for the
// archiver to archive what is left and for everybody who receives WAL to have all of it. Of the
// standbys of the cluster that is what a switchover lives on. Anybody else gets his time, and
// then the shutdown goes on without him: a pg_receivewal, a backup server and a subscription
// connect again, and what is not archived is archived once the command works again.

const (
	// strangerPatience is what a receiver of WAL that is no standby of the cluster gets to take
	// the rest. One that reads has it in a moment.
	strangerPatience = 3 * time.Second

	// archivePatience is what archive_command gets for one file, and mostPatience what it gets
	// for all that are left, and a standby that takes nothing more.
	archivePatience = 5 * time.Second
	mostPatience    = 8 * time.Second

	// audienceWait bounds the question who receives WAL, with audiencePart of the action's time. A
	// server that hangs gives no answer.
	audienceWait = 500 * time.Millisecond
	audiencePart = 0.05
)

// shutdownWait is what is known of the processes and programs that a shutdown waits for.
type shutdownWait struct {
	began       time.Time
	receivers   map[int]pg.WALSender // by the process that sends
	nodes       []string             // of the cluster
	startsAgain bool                 // the instance is started again here, with all that it has
	leastWait   time.Duration        // what everybody gets if no other node waits for the role
	activities  map[int]activity
	attempts    map[int]int // to end a process
}

// activity is what a process was doing when it was last looked at, and since when.
type activity struct {
	title string
	since time.Time
}

// WALSenders asks who receives WAL, as long as there is somebody to ask.
func (srv *View) WALSenders(ctx context.Context) map[int]pg.WALSender {
	ctx, cancel := timing.Part(ctx, audiencePart)
	defer cancel()
	ctx, cancelWait := context.WithTimeout(ctx, audienceWait)
	defer cancelWait()
	found, err := command.Within(ctx, 0, func() ([]pg.WALSender, error) { return srv.db.WALSenders(ctx) })
	if err != nil {
		srv.log.Debugf("it is not known who receives WAL: %v", err)
	}
	who := map[int]pg.WALSender{}
	for _, l := range found {
		who[l.PID] = l
	}
	return who
}

// newShutdownWait returns the wait of a shutdown that begins now.
func (srv *Server) newShutdownWait(senders map[int]pg.WALSender, startsAgain bool, leastWait time.Duration) *shutdownWait {
	return &shutdownWait{
		began: time.Now(), receivers: senders, startsAgain: startsAgain, nodes: srv.req.Notify.Available, leastWait: leastWait,
		activities: map[int]activity{}, attempts: map[int]int{},
	}
}

// leastWait returns how long a stop or a demotion waits for all processes alike: half of its time, unless another node waits
// to be promoted.
func (srv *Server) leastWait(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok && !srv.req.HasSuccessor() {
		return time.Until(deadline) / 2
	}
	return 0
}

// terminateBlockers ends the processes that have held up the shutdown for long enough.
func (srv *Server) terminateBlockers(f *shutdownWait) {
	workers, err := srv.db.Workers()
	if err != nil {
		return // the shutdown goes on as it does without this
	}
	for _, w := range workers {
		if !f.overstays(w, time.Now()) {
			continue
		}
		f.attempts[w.PID]++
		if f.attempts[w.PID] == 1 {
			srv.log.Warnf("the shutdown of %s is held up by %s", srv.conf.DataDir, f.described(w))
		}
		if w.Kind == pg.Archiver {
			err = srv.db.EndPrograms(w, f.attempts[w.PID] > 1)
		} else {
			err = srv.db.EndSender(w)
		}
		if err != nil {
			srv.log.Warnf("%v", err)
		}
	}
}

// overstays says whether a shutdown has waited long enough for a worker.
func (f *shutdownWait) overstays(w pg.Worker, now time.Time) bool {
	last, known := f.activities[w.PID]
	if !known || last.title != w.Doing {
		last = activity{title: w.Doing, since: now}
		if !known {
			last.since = f.began
		}
		f.activities[w.PID] = last
	}
	waited, idle := now.Sub(f.began), now.Sub(last.since)
	if waited < f.leastWait {
		return false
	}
	switch {
	case w.Kind == pg.Archiver:
		return len(w.Programs) > 0 && (idle >= archivePatience || waited >= mostPatience)
	case w.Kind != pg.Walsender:
		return false
	case f.isStranger(w):
		return waited >= strangerPatience
	}
	return f.startsAgain && idle >= mostPatience
}

// isStranger says whether a walsender is known to serve somebody who is no standby of the
// cluster. Who is not known may be one.
func (f *shutdownWait) isStranger(w pg.Worker) bool {
	l, known := f.receivers[w.PID]
	return known && len(f.nodes) > 0 && (l.Logical || !slices.Contains(f.nodes, l.Name))
}

// described names a worker, and says what it means that the shutdown waits for it no longer.
func (f *shutdownWait) described(w pg.Worker) string {
	switch l, known := f.receivers[w.PID]; {
	case w.Kind == pg.Archiver:
		return fmt.Sprintf("archive_command (%s, archiver %d %s), which is ended: the next primary archives what is left", w.Names(), w.PID, w.Doing)
	case !known:
		return fmt.Sprintf("a receiver of WAL that no longer reads (walsender %d %s): its connection is ended", w.PID, w.Doing)
	case f.isStranger(w):
		return fmt.Sprintf("%s, no standby of the cluster, which has not taken the last WAL (walsender %d): its connection is ended", listenerText(l), w.PID)
	default:
		return fmt.Sprintf("the standby %s, which no longer reads (walsender %d): its connection is ended", listenerText(l), w.PID)
	}
}

func listenerText(l pg.WALSender) string {
	text := fmt.Sprintf("%q (user %s, from %s", l.Name, l.User, cmp.Or(l.Address, "this node"))
	if l.Slot != "" {
		text += ", slot " + l.Slot
	}
	return text + ")"
}
