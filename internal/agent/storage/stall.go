package storage

import (
	"cmp"
	"slices"
	"time"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// A primary whose storage hangs still answers the monitor, while no commit ends. It is told from one that is idle, slow, or waits
// for a standby by two things together: its WAL does not grow, and one and the same process stays in one wait for storage.

// stallShown is how long that takes to be shown. A primary has failed after hangs, which outlasts the freeze of a snapshot.
var stallShown = timing.Debounce{Monitors: 2, Span: 8 * time.Second}

// StorageLook is what one monitor sees. What it does not know is zero.
type StorageLook struct {
	Written   wal.LSN     `json:"written,omitempty"`
	WALWriter uint64      `json:"walWriter,omitempty"` // stands in for Written, see pg.Instance.Blocked
	Waiters   []pg.Waiter `json:"waiters,omitempty"`
}

// stall is what the monitors have seen since the last progress. Its Waiters have waited all that time.
type stall struct {
	StorageLook
	Looks int           `json:"looks,omitempty"`
	For   time.Duration `json:"for,omitempty"` // a sum of intervals, so that setting the clock changes nothing
}

// after is the stall with one more look, which comes so long after the last one.
func (s stall) after(now StorageLook, passed time.Duration) stall {
	if len(now.Waiters) == 0 {
		return stall{}
	}
	still := slices.DeleteFunc(slices.Clone(now.Waiters), func(w pg.Waiter) bool {
		return !slices.ContainsFunc(s.Waiters, func(before pg.Waiter) bool { return stillWaits(before, w) })
	})
	if len(still) == 0 || differ(s.Written, now.Written) || differ(s.WALWriter, now.WALWriter) {
		return stall{StorageLook: now, Looks: 1}
	}
	return stall{
		StorageLook: StorageLook{Written: cmp.Or(now.Written, s.Written), WALWriter: now.WALWriter, Waiters: still},
		Looks:       s.Looks + 1, For: s.For + passed,
	}
}

// stillWaits says that a process has not run between two looks, or is in a wait that cannot end unless the WAL grows.
func stillWaits(before, now pg.Waiter) bool {
	asleep := now.Switches != 0 && now.Switches == before.Switches
	return now.PID == before.PID && (asleep || now.Wait == before.Wait && (now.Wait.IsWALCall() || now.Wait.IsWALLock()))
}

// differ says that two values are known, and not the same.
func differ[T ~uint64](a, b T) bool { return a != 0 && b != 0 && a != b }

func (s stall) lasts(p timing.Debounce) bool { return s.Looks >= p.Monitors && s.For >= p.Span }

// stallVerdict is what a monitor does about a stall.
type stallVerdict int

const (
	stallNone    stallVerdict = iota
	stallShow                 // it may pass
	stallEndured              // a failure would leave no primary even when the storage is back
	stallFail
)

func judgeStall(s stall, replaceable bool) stallVerdict {
	switch {
	case !s.lasts(stallShown):
		return stallNone
	case !s.lasts(timing.Hangs):
		return stallShow
	case !replaceable:
		return stallEndured
	}
	return stallFail
}
