package judge

import (
	"cmp"
	"slices"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/wal"
)

// stallShown is how long a stall must last to be shown. The primary fails after timing.Hangs, which outlasts a freeze
// for a snapshot.
var stallShown = timing.Debounce{Monitors: 2, Span: 8 * time.Second}

// sample is what one monitor sees of the storage. Unknown values are zero.
//
// A sample needs no write. The monitor's one query also lists the processes that wait for WAL I/O or for a data file.
// Writers in state D without a wait event count as well, because opening a file has no wait event. If PostgreSQL cannot
// be asked, its processes in state D stand in for that list.
type sample struct {
	Written   wal.LSN     `json:"written,omitempty"`
	WALWriter uint64      `json:"walWriter,omitempty"` // stands in for Written, see pg.Instance.Blocked
	Waiters   []pg.Waiter `json:"waiters,omitempty"`
}

// stall sums up the samples since the last progress. Its Waiters have waited all that time.
type stall struct {
	sample
	Samples int           `json:"looks,omitempty"`
	For     time.Duration `json:"for,omitempty"` // a sum of intervals, so that setting the clock changes nothing
}

// after returns the stall with one more sample, taken the given time after the last one.
func (s stall) after(now sample, passed time.Duration) stall {
	if len(now.Waiters) == 0 {
		return stall{}
	}
	still := slices.DeleteFunc(slices.Clone(now.Waiters), func(w pg.Waiter) bool {
		return !slices.ContainsFunc(s.Waiters, func(before pg.Waiter) bool { return stillWaits(before, w) })
	})
	if len(still) == 0 || differ(s.Written, now.Written) || differ(s.WALWriter, now.WALWriter) {
		return stall{sample: now, Samples: 1}
	}
	return stall{
		Written: cmp.Or(now.Written, s.Written), WALWriter: now.WALWriter, Waiters: still,
		Samples: s.Samples + 1, For: s.For + passed,
	}
}

// stillWaits reports whether a process has not run between two samples, or is in a wait that cannot end unless the WAL
// grows.
//
// One wait event may cover many system calls. The context switches in /proc then show whether the process has run.
func stillWaits(before, now pg.Waiter) bool {
	asleep := now.Switches != 0 && now.Switches == before.Switches
	return now.PID == before.PID &&
		(asleep || now.Wait == before.Wait && (now.Wait.IsWALCall() || now.Wait.IsWALLock()))
}

// differ reports whether two values are both known, and different.
func differ[T ~uint64](a, b T) bool { return a != 0 && b != 0 && a != b }

func (s stall) lasts(p timing.Debounce) bool { return s.Samples >= p.Monitors && s.For >= p.Span }

// stallVerdict is what a monitor does about a stall.
type stallVerdict int

const (
	stallNone     stallVerdict = iota
	stallShow                  // show it; it may pass
	stallTolerate              // show it, but do not fail: that would leave no primary even when the storage is back
	stallFail
)

// judgeStall decides what a monitor does about a stall. replaceable means that a standby could take over.
func judgeStall(s stall, replaceable bool) stallVerdict {
	switch {
	case !s.lasts(stallShown):
		return stallNone
	case !s.lasts(timing.Hangs):
		return stallShow
	case !replaceable:
		return stallTolerate
	}
	return stallFail
}
