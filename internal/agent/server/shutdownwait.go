package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// A fast shutdown ends the sessions at once. It then waits, without a timeout, until the archiver has archived what is
// left, unless it was paused, and until every receiver has all WAL. A switchover relies on that for the cluster's
// standbys. Everything else gets a limited time, and then the shutdown continues without it. pg_receivewal, a backup
// server and a subscription reconnect, and the remaining files are archived once archive_command works again.

const (
	// externalReceiverTimeout is how long a receiver that is not a standby of the cluster gets to take the remaining
	// WAL, and how long a lost node may receive nothing. One that reads needs only a moment.
	externalReceiverTimeout = 3 * time.Second

	// archiveFileTimeout is how long archive_command gets for one file. blockerTimeout is how long it gets for all
	// remaining files, and how long a standby may receive nothing.
	archiveFileTimeout = 5 * time.Second
	blockerTimeout     = 8 * time.Second

	// archiveHangsAfter is how long a call of archive_command may run in all when a planned change waits for it.
	archiveHangsAfter = 10 * time.Second
)

// shutdownWait tracks the processes and programs that a shutdown waits for.
type shutdownWait struct {
	began        time.Time
	checkpointed time.Time               // when the shutdown checkpoint was first seen
	senders      map[int]query.WALSender // by PID
	nodes        []string                // of the cluster
	members      []string                // of this partition; none while that is not known
	startsAgain  bool                    // the same action starts the instance again, so its WAL stays available
	leastWait    time.Duration           // only a lost node's walsender is ended before this
	activities   map[int]activity
	upToDate     map[int]time.Time // when a walsender last waited only for the shutdown checkpoint, by PID
	attempts     map[int]int       // to end a process, by PID
}

// activity is the title of a process when it was last checked, and since when it has had that title.
type activity struct {
	title string
	since time.Time
}

// newShutdownWait returns the wait of a shutdown that begins now.
func (s *Server) newShutdownWait(
	senders map[int]query.WALSender, startsAgain bool, leastWait time.Duration,
) *shutdownWait {
	return &shutdownWait{
		began: time.Now(), senders: senders, startsAgain: startsAgain, nodes: s.Req.Notify.Available,
		leastWait: leastWait, activities: map[int]activity{}, upToDate: map[int]time.Time{}, attempts: map[int]int{},
	}
}

// leastWait returns how long a stop or a demotion waits for all processes alike: half of its time, unless another node
// waits to be promoted.
func (s *Server) leastWait(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok && !s.Req.HasSuccessor() {
		return time.Until(deadline) / 2
	}
	return 0
}

// PauseArchiver keeps a primary that is about to be shut down from archiving more. It does not with an archive_library,
// because a former primary could not archive later what its successor lacks.
func (s *Server) PauseArchiver(ctx context.Context, conn system.Conn) {
	archiving, err := conn.Archiving(ctx)
	if err == nil && !archiving.Library {
		err = s.DB.PauseArchiver()
	}
	if err != nil {
		s.Log.Infof("the shutdown may have to wait for archive_command: %v", err)
	}
}

// AwaitArchiver waits for the file of a paused archiver before the shutdown, which would wait for it with the clients
// disconnected. It waits until the command counts as hanging, so the shutdown ends what is left at once.
func (s *Server) AwaitArchiver(ctx context.Context) {
	const interval = 50 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, archiveHangsAfter)
	defer cancel()
	_ = timing.Poll(ctx, interval, func() (bool, error) {
		workers, err := s.DB.Workers()
		return !slices.ContainsFunc(workers, func(w pg.Worker) bool {
			return w.Kind == pg.Archiver && len(w.Programs) > 0 && w.Waited < archiveHangsAfter
		}), err
	})
}

// members returns the nodes of this partition, or none if Pacemaker does not answer in time.
func (s *Server) members(ctx context.Context) []string {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	members, err := s.CRM.Members(ctx)
	if err != nil {
		return nil
	}
	return members
}

// terminateBlockers ends the processes that have held up the shutdown for long enough.
//
// Before the shutdown checkpoint, a standby's blockerTimeout runs only while the walsender's socket has data that the
// standby's host has not taken. The price is that a frozen standby whose host still takes data costs blockerTimeout
// after the checkpoint. The agent can tell this only with TCP and update_process_title = on, the default. Otherwise the
// time always runs.
func (s *Server) terminateBlockers(ctx context.Context, w *shutdownWait) {
	var checkpointPending bool
	if time.Since(w.began) >= externalReceiverTimeout { // most shutdowns have ended by then
		if len(w.senders) == 0 || w.startsAgain { // no other rule depends on the checkpoint
			checkpointPending = s.noteCheckpoint(ctx, w)
		}
		if len(w.senders) > 0 || !w.checkpointed.IsZero() {
			w.members = s.members(ctx)
		}
	}
	workers, err := s.DB.Workers()
	if err != nil {
		return // the shutdown just keeps waiting
	}
	for _, worker := range workers {
		// The checkpoint may be slow, or wait for a session, or for a walsender whose socket is full
		// (WalSndWaitStopping in walsender.c). A healthy standby receives nothing meanwhile, and a switchover to it
		// would be cancelled without that last record.
		if checkpointPending && w.startsAgain && s.DB.HasDelivered(worker) {
			w.upToDate[worker.PID] = time.Now()
		}
		if !w.isOverdue(worker, time.Now()) {
			continue
		}
		w.attempts[worker.PID]++
		if w.attempts[worker.PID] == 1 {
			s.Log.Warnf("the shutdown of %s is held up by %s", s.Conf.DataDir, w.describe(worker))
		}
		if worker.Kind == pg.Archiver {
			err = s.DB.EndPrograms(worker, w.attempts[worker.PID] > 1)
		} else {
			err = s.DB.EndSender(worker)
		}
		if err != nil {
			s.Log.Warnf("%v", err)
		}
	}
}

// noteCheckpoint notes that a primary has written its shutdown checkpoint, and reports whether that is still to come.
func (s *Server) noteCheckpoint(ctx context.Context, w *shutdownWait) (pending bool) {
	if !w.checkpointed.IsZero() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, externalReceiverTimeout) // the disk may hang
	defer cancel()
	control, err := runner.Within(ctx, 0, func() (datadir.ControlData, error) { return s.DB.Control(ctx) })
	if err == nil && control.State == datadir.StateShutDown {
		w.checkpointed = time.Now()
	}
	return err == nil && (control.State == datadir.StateInProduction || control.State == datadir.StateShuttingDown)
}

// isOverdue records what a worker is doing, and reports whether the shutdown has waited long enough for it.
func (w *shutdownWait) isOverdue(worker pg.Worker, now time.Time) bool {
	last, known := w.activities[worker.PID]
	if !known || last.title != worker.Doing {
		last = activity{title: worker.Doing, since: now}
		if !known {
			last.since = w.began
		}
		w.activities[worker.PID] = last
	}
	waited, idle := now.Sub(w.began), now.Sub(last.since)
	switch {
	case w.servesLostNode(worker):
		return idle >= externalReceiverTimeout
	case w.mayServeLostNode(worker, now, idle):
		return true
	case waited < w.leastWait:
		return false
	case worker.Kind == pg.Archiver:
		hangs := w.startsAgain && worker.Waited >= archiveHangsAfter
		return len(worker.Programs) > 0 && (hangs || idle >= archiveFileTimeout || waited >= blockerTimeout)
	case worker.Kind != pg.Walsender:
		return false
	case w.isExternal(worker):
		return waited >= externalReceiverTimeout
	}
	return w.startsAgain && min(idle, now.Sub(w.upToDate[worker.PID])) >= blockerTimeout
}

// servesLostNode reports whether a worker is the walsender of a node that has left the partition. A fenced node's stays
// until wal_sender_timeout, and no client could write meanwhile.
//
// It goes by membership, because a notification still lists a node that the same transition fences. While the members
// are not known, the node counts as a standby.
func (w *shutdownWait) servesLostNode(worker pg.Worker) bool {
	sender, known := w.senders[worker.PID]
	return known && len(w.members) > 0 && slices.Contains(w.nodes, sender.Name) &&
		!slices.Contains(w.members, sender.Name)
}

// mayServeLostNode is servesLostNode for a server that did not name its walsenders, as when it had no free connection.
// The time counts from the shutdown checkpoint, because a healthy standby receives nothing while it waits for that.
func (w *shutdownWait) mayServeLostNode(worker pg.Worker, now time.Time, idle time.Duration) bool {
	silent := len(w.senders) == 0 && !w.checkpointed.IsZero() && min(idle, now.Sub(w.checkpointed)) >= blockerTimeout
	isLost := func(node string) bool { return !slices.Contains(w.members, node) }
	return worker.Kind == pg.Walsender && silent && len(w.members) > 0 && slices.ContainsFunc(w.nodes, isLost)
}

// isExternal reports whether a walsender is known to serve a client that is not a standby of the cluster. An unknown
// one may serve a standby.
func (w *shutdownWait) isExternal(worker pg.Worker) bool {
	sender, known := w.senders[worker.PID]
	return known && len(w.nodes) > 0 && (sender.Logical || !slices.Contains(w.nodes, sender.Name))
}

// describe names a worker for the log, and says what ending it means.
func (w *shutdownWait) describe(worker pg.Worker) string {
	switch sender, known := w.senders[worker.PID]; {
	case worker.Kind == pg.Archiver:
		return fmt.Sprintf(
			"archive_command (%s, archiver %d %s), which is ended: the next primary archives what is left",
			worker.Names(), worker.PID, worker.Doing)
	case !known:
		return fmt.Sprintf("a receiver of WAL that no longer reads (walsender %d %s): its connection is ended",
			worker.PID, worker.Doing)
	case w.isExternal(worker):
		return fmt.Sprintf(
			"%s, no standby of the cluster, which has not taken the last WAL (walsender %d): its connection is ended",
			describeSender(sender), worker.PID)
	default:
		return fmt.Sprintf("the standby %s, which no longer reads (walsender %d): its connection is ended",
			describeSender(sender),
			worker.PID)
	}
}

func describeSender(sender query.WALSender) string {
	text := fmt.Sprintf("%q (user %s, from %s", sender.Name, sender.User, cmp.Or(sender.Address, "this node"))
	if sender.Slot != "" {
		text += ", slot " + sender.Slot
	}
	return text + ")"
}
