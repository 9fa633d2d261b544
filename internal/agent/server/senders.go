package server

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

const (
	// endSendersTimeout bounds the wait for walsenders to exit.
	endSendersTimeout = time.Second

	// sendersInterval is the time between two looks at the walsenders.
	sendersInterval = 50 * time.Millisecond

	// walSendersTimeout and walSendersShare, of the action's time, bound the query for the walsenders. A hung server
	// does not answer.
	walSendersTimeout = 500 * time.Millisecond
	walSendersShare   = 0.05
)

// WALSenders returns the walsenders by PID, or none if the server does not answer in time.
func (v *View) WALSenders(ctx context.Context) map[int]query.WALSender {
	ctx, cancel := timing.Part(ctx, walSendersShare)
	defer cancel()
	ctx, cancelWait := context.WithTimeout(ctx, walSendersTimeout)
	defer cancelWait()
	found, err := runner.Within(ctx, 0, func() ([]query.WALSender, error) { return v.DB.WALSenders(ctx) })
	if err != nil {
		v.Log.Debugf("it is not known who receives WAL: %v", err)
	}
	senders := map[int]query.WALSender{}
	for _, sender := range found {
		senders[sender.PID] = sender
	}
	return senders
}

// WALSendersTo returns the walsenders that serve the standbys of these nodes, in the order of their PIDs.
func (v *View) WALSendersTo(ctx context.Context, nodes []string) []query.WALSender {
	senders := slices.SortedFunc(maps.Values(v.WALSenders(ctx)),
		func(a, b query.WALSender) int { return a.PID - b.PID })
	return slices.DeleteFunc(senders, func(s query.WALSender) bool {
		return s.Logical || !slices.Contains(nodes, s.Name)
	})
}

// SignalWALSendersTo tells the walsenders to end that serve the standbys of these nodes, and returns them.
func (v *View) SignalWALSendersTo(ctx context.Context, nodes []string) (senders []query.WALSender, err error) {
	senders = v.WALSendersTo(ctx, nodes)
	for _, sender := range senders {
		err = errors.Join(err, v.DB.EndSender(pg.Worker{PID: sender.PID}))
	}
	return senders, err
}

// EndWALSendersTo is SignalWALSendersTo, and waits until they are gone. why follows a node's name in the log.
// The signal is repeated: after the first one, a walsender with a full buffer blocks while it sends its error message.
func (v *View) EndWALSendersTo(ctx context.Context, nodes []string, why string) error {
	wait, cancel := context.WithTimeout(ctx, endSendersTimeout)
	defer cancel()
	return timing.Poll(wait, sendersInterval, func() (gone bool, err error) {
		senders, err := v.SignalWALSendersTo(ctx, nodes)
		for _, sender := range senders {
			v.Log.Infof("%s %s: its walsender is told to end", sender.Name, why)
		}
		return len(senders) == 0, err
	})
}

// DisconnectStalledStandbys precedes a switchover, and reports whether it took so long that another checkpoint is due.
// The shutdown would disconnect a standby that receives nothing after blockerTimeout, and no client could write
// meanwhile. Here that time passes while the primary still serves them. Whatever this misses is left to the shutdown.
//
// Clients still wait if their commits need that standby, or if their pool is paused. The shutdown remains responsible
// for a standby that stalls later or that the same transition stops, for the old connection of a standby that has
// reconnected, and for all standbys if the notification has less than twice blockerTimeout left.
func (s *Server) DisconnectStalledStandbys(ctx context.Context) (waited bool) {
	if !s.Req.HasSuccessor() || s.Req.StoppedNext() || time.Until(s.Req.Deadline) < 2*blockerTimeout {
		return false
	}
	began := time.Now()
	// A node that is lost is among the stopped ones, and the shutdown waits less for it.
	stalled, err := s.stalledStandbys(ctx, action.Without(s.Req.Notify.Unpromoted, s.Req.Notify.Stop...))
	if err == nil && len(stalled) > 0 {
		s.Log.Warnf(
			"the shutdown of %s is held up by %s, to which no WAL could be sent for %s: its connection is ended first",
			s.Conf.DataDir, strings.Join(stalled, ", "), blockerTimeout)
		err = s.EndWALSendersTo(ctx, stalled, "receives nothing")
	}
	if err != nil {
		s.Log.Infof("the shutdown may have to wait for a standby that receives nothing: %v", err)
	}
	return time.Since(began) >= shortCheckpoint
}

// stalledStandbys returns those of the nodes whose walsender's send queue is not empty, and does not shrink for
// blockerTimeout. A standby whose host has taken all WAL may only wait for its disk, and the shutdown gives it more
// time.
func (s *Server) stalledStandbys(ctx context.Context, nodes []string) (stalled []string, err error) {
	senders := s.WALSendersTo(ctx, nodes)
	stalled = slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
		return !slices.ContainsFunc(senders, func(sender query.WALSender) bool { return sender.Name == node })
	})
	queues, began := map[int]uint64{}, time.Now()
	err = timing.Poll(ctx, sendersInterval, func() (bool, error) {
		for _, sender := range senders {
			queue := s.DB.SendQueue(sender.PID)
			if queue == 0 || queue < queues[sender.PID] {
				stalled = action.Without(stalled, sender.Name)
			}
			queues[sender.PID] = queue
		}
		return len(stalled) == 0 || time.Since(began) >= blockerTimeout, nil
	})
	return stalled, err
}
