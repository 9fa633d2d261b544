package server

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/wal"
)

const (
	// endSendersTimeout bounds the wait for walsenders to exit.
	endSendersTimeout = time.Second

	// sendersInterval is the time between two queries for the walsenders.
	sendersInterval = 50 * time.Millisecond
)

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

// DisconnectStalledStandbys precedes a switchover, and reports whether it has found any. The shutdown would disconnect a standby that
// receives nothing after blockerTimeout, and no client could write meanwhile. Here that time passes while the primary still serves them.
// Whatever this misses is left to the shutdown.
func (s *Server) DisconnectStalledStandbys(ctx context.Context, conn system.Conn) bool {
	if !s.Req.HasSuccessor() || s.Req.StoppedNext() || time.Until(s.Req.Deadline) < 2*blockerTimeout {
		return false
	}
	// A node that is lost is among the stopped ones, and the shutdown waits less for it.
	stalled, err := s.stalledStandbys(ctx, conn, action.Without(s.Req.Notify.Unpromoted, s.Req.Notify.Stop...))
	if err == nil && len(stalled) > 0 {
		s.Log.Warnf("the shutdown of %s is held up by %s, to which no WAL could be sent for %s: its connection is ended first",
			s.Conf.DataDir, strings.Join(stalled, ", "), blockerTimeout)
		err = s.EndWALSendersTo(ctx, stalled, "receives nothing")
	}
	if err != nil {
		s.Log.Infof("the shutdown may have to wait for a standby that receives nothing: %v", err)
	}
	return len(stalled) > 0
}

// stalledStandbys returns those of the nodes that lack WAL, and neither write nor take it for blockerTimeout. It returns as soon as each
// has done either. A standby whose host has taken all WAL may only wait for its disk, and the shutdown gives it more time.
func (s *Server) stalledStandbys(ctx context.Context, conn system.Conn, nodes []string) ([]string, error) {
	var stalled map[string]wal.LSN
	senders := sync.OnceValue(func() map[int]query.WALSender { return s.WALSenders(ctx) })
	began := time.Now()
	err := timing.Poll(ctx, sendersInterval, func() (bool, error) {
		status, err := conn.Status(ctx)
		if err != nil {
			return false, err
		}
		behind := writtenIfBehind(status, nodes)
		if stalled == nil {
			stalled = behind
		}
		maps.DeleteFunc(stalled, func(node string, written wal.LSN) bool {
			now, isBehind := behind[node]
			return !isBehind || now != written || !s.hasUndelivered(senders(), node)
		})
		return len(stalled) == 0 || time.Since(began) >= blockerTimeout, nil
	})
	return slices.Sorted(maps.Keys(stalled)), err
}

// hasUndelivered reports whether a node has a walsender of which it is not known that the node's host has taken all WAL.
func (s *Server) hasUndelivered(senders map[int]query.WALSender, node string) bool {
	workers, _ := s.DB.Workers() // without them, no standby counts as stalled
	return slices.ContainsFunc(workers, func(w pg.Worker) bool { return senders[w.PID].Name == node && !s.DB.HasDelivered(w) })
}

// writtenIfBehind returns how far each of the nodes has written, if that is less than the primary has flushed. A node that has
// reconnected is listed twice, and its better connection counts.
func writtenIfBehind(status query.Status, nodes []string) map[string]wal.LSN {
	written := map[string]wal.LSN{}
	for _, standby := range status.Standbys {
		if standby.Receives() && standby.Write != nil && slices.Contains(nodes, standby.ApplicationName) {
			written[standby.ApplicationName] = max(written[standby.ApplicationName], *standby.Write)
		}
	}
	maps.DeleteFunc(written, func(_ string, lsn wal.LSN) bool { return lsn >= status.Flush })
	return written
}
