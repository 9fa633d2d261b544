package datadir

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/pg/walfile"
	"pgsqlms/internal/sys/runner"
)

// A primary flushes and sends whole pages, so its WAL may end within a record. Its successor drops that cut record, and
// begins its timeline where the record began: at the fork.
//
// A standby that has read the cut record still waits for the rest. It asks for the segment of that rest, but on the
// successor's timeline (WaitForWALToBecomeAvailable in xlogrecovery.c). If the successor has not written that far, the
// standby never streams. Otherwise it confirms commits from there on, without the WAL since the fork. A restart does
// not help, because the standby reads the cut record again.
//
// PostgreSQL prefers a segment of the later timeline. So the standby is given that timeline's first segment up to the
// fork, as the successor has made it for itself. From its next start on, it asks for the WAL at the fork.

// ForkState is what pg_wal has of the segment in which a timeline begins.
type ForkState int

const (
	// ForkReady means that the standby will ask for the WAL at the fork, or has diverged there.
	ForkReady ForkState = iota

	// ForkAhead means that the local WAL does not reach the fork yet.
	ForkAhead

	// ForkCut means that a cut record follows the fork, and keeps the standby from asking for the WAL there.
	ForkCut

	// ForkHalf means that the standby was ended while it received the later timeline's first segment. That file hides
	// the complete one of the earlier timeline, and PostgreSQL does not start.
	ForkHalf
)

// Fork is the beginning of a timeline.
type Fork struct {
	At    wal.Position // on the earlier timeline
	Next  wal.Timeline
	State ForkState

	segment uint64
}

// SegmentStart returns the beginning of the segment that has the fork, on the earlier timeline.
func (f Fork) SegmentStart() wal.Position {
	return wal.Position{Timeline: f.At.Timeline, LSN: f.At.LSN - f.At.LSN%wal.LSN(f.segment)}
}

// path returns the file of that segment on timeline t.
func (f Fork) path(t wal.Timeline) string {
	return "pg_wal/" + wal.Position{Timeline: t, LSN: f.SegmentStart().LSN}.SegmentFile(f.segment)
}

// Forks examines the forks of history h that a replay from an LSN has yet to pass.
func (d *Dir) Forks(ctx context.Context, h wal.History, from wal.LSN, segment uint64) (forks []Fork, err error) {
	for n, parent := range h.Ancestors {
		if parent.End < from {
			continue
		}
		f := Fork{At: wal.Position{Timeline: parent.Timeline, LSN: parent.End}, Next: h.Timeline, segment: segment}
		if n+1 < len(h.Ancestors) {
			f.Next = h.Ancestors[n+1].Timeline
		}
		earlier, _ := h.Until(parent.Timeline)
		if f.State, err = d.forkState(ctx, f, earlier); err != nil {
			return nil, fmt.Errorf("the WAL at %s, where timeline %d begins: %w", f.At.LSN, f.Next, err)
		}
		forks = append(forks, f)
	}
	return forks, nil
}

// HasFork reports whether one of the forks is in that state.
func HasFork(forks []Fork, state ForkState) bool {
	return slices.ContainsFunc(forks, func(f Fork) bool { return f.State == state })
}

// forkState examines one fork. earlier is the history of the timeline that ends there.
func (d *Dir) forkState(ctx context.Context, f Fork, earlier wal.History) (ForkState, error) {
	begun, hasNext, err := d.readUpToFork(f, f.Next)
	if err != nil {
		return 0, err
	}
	whole, hasEarlier, err := d.readUpToFork(f, f.At.Timeline)
	if err != nil {
		return 0, err
	}
	needsEarlier := f.At != f.SegmentStart()
	switch {
	case hasNext && (!hasEarlier || bytes.Equal(begun, whole)):
		return ForkReady, nil
	case !hasEarlier && needsEarlier:
		return ForkAhead, nil
	}
	end, cut, err := d.tail(ctx, earlier, f.At.LSN, f.segment)
	switch reaches := !errors.Is(err, walfile.ErrNoBeginning); {
	case !reaches && hasNext, end > f.At.LSN, errors.Is(err, walfile.ErrNewerVersion):
		return ForkReady, nil
	case !reaches:
		return ForkAhead, nil
	case err != nil:
		return 0, err
	case hasNext:
		return ForkHalf, nil
	case d.holdsUpStandby(ctx, cut, f.segment):
		return ForkCut, nil
	}
	return ForkReady, nil
}

// readUpToFork returns what the fork's segment on timeline t has before the fork, and whether there is such a file.
func (d *Dir) readUpToFork(f Fork, t wal.Timeline) (data []byte, found bool, err error) {
	err = d.AsUser(func() error {
		file, err := safefile.Open(d.Path(f.path(t)), os.O_RDONLY, 0)
		if err != nil {
			return err
		}
		defer file.Close()
		data = make([]byte, f.At.LSN-f.SegmentStart().LSN)
		if _, err = file.ReadAt(data, 0); errors.Is(err, io.EOF) {
			return nil // a short file counts as empty at its end
		}
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	return data, err == nil, err
}

// tail is walfile.Dir.Tail as the system user.
func (d *Dir) tail(
	ctx context.Context, h wal.History, from wal.LSN, segment uint64,
) (end wal.LSN, cut walfile.TornRecord, err error) {
	err = d.AsUser(func() error {
		end, cut, err = d.walDir(h, segment).Tail(ctx, from)
		return err
	})
	return end, cut, err
}

// holdsUpStandby reports whether a standby that has read a cut record does not return to its beginning by itself.
// Within a segment it does, unless its release is old.
func (d *Dir) holdsUpStandby(ctx context.Context, cut walfile.TornRecord, segment uint64) bool {
	return cut.Reach != 0 && (cut.LeavesSegment(segment) || !d.HasFix(ctx, CutRecordFix))
}

// IsCutAfter reports whether the WAL after a position ends with a cut record that would be a ForkCut.
func (d *Dir) IsCutAfter(ctx context.Context, from wal.Position, segment uint64) (bool, error) {
	_, cut, err := d.tail(ctx, d.newestFrom(from), from.LSN, segment)
	return err == nil && d.holdsUpStandby(ctx, cut, segment), err
}

// ownForks returns the forks that the next start will pass, by the history files in pg_wal.
func (d *Dir) ownForks(ctx context.Context, c ControlData) (wal.History, []Fork, error) {
	if err := c.CheckSegmentSize(); err != nil {
		return wal.History{}, nil, err
	}
	h := d.newestFrom(c.Replayed())
	forks, err := d.Forks(ctx, h, c.Redo, c.Segment)
	return h, forks, err
}

// CompleteForks writes the later timeline's first segment up to the fork, for each ForkCut and ForkHalf of a stopped
// instance. It returns these forks. The earlier timeline's files stay as they are.
func (d *Dir) CompleteForks(ctx context.Context) (completed []Fork, err error) {
	c, err := d.Control(ctx)
	var forks []Fork
	if err == nil {
		_, forks, err = d.ownForks(ctx, c)
	}
	if errors.Is(err, context.DeadlineExceeded) { // for other errors PostgreSQL's start gives the better message
		return nil, err
	}
	for _, f := range forks {
		if f.State != ForkCut && f.State != ForkHalf {
			continue
		}
		data, _, err := d.readUpToFork(f, f.At.Timeline)
		if err == nil {
			err = d.WriteUpToFork(f, data)
		}
		if err != nil {
			return completed, err
		}
		completed = append(completed, f)
	}
	return completed, nil
}

// WriteUpToFork makes data the beginning of the later timeline's first segment, in one step. What that file has after
// the fork stays.
func (d *Dir) WriteUpToFork(f Fork, data []byte) error {
	path := d.Path(f.path(f.Next))
	err := d.AsUser(func() error {
		present, err := safefile.Read(path, int64(f.segment))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		afterFork := present[min(len(data), len(present)):]
		return walfile.Create(path, slices.Concat(data, afterFork), int(f.segment))
	})
	if err != nil {
		return fmt.Errorf("cannot write the first segment of timeline %d: %w", f.Next, err)
	}
	return nil
}

// HasGap reports whether the WAL that can be read ends before WAL that the standby may have confirmed: at a ForkHalf,
// or because the standby has streamed its last timeline from a later segment than the first. That happens at a ForkCut
// if the standby connects before the agent has seen the fork.
func (d *Dir) HasGap(ctx context.Context, c ControlData) bool {
	ctx, cancel := runner.WithTimeout(ctx, localEndWait)
	defer cancel()
	h, forks, err := d.ownForks(ctx, c)
	if err != nil || len(forks) == 0 {
		return false
	}
	if HasFork(forks, ForkHalf) {
		return true
	}

	// The files are listed first, because a running standby may receive more meanwhile.
	fork := h.Parent().End
	last := d.lastSegmentOf(ctx, h.Timeline)
	if last <= fork {
		return false
	}
	end, cut, err := d.tail(ctx, h, fork, c.Segment)
	if end > fork { // otherwise a cut record is that of the earlier timeline
		return err == nil && last > max(end, cut.Reach)
	}
	return err == nil || errors.Is(err, walfile.ErrNoBeginning)
}

// lastSegmentOf returns the start of the last segment that begins with WAL of a timeline, or zero.
func (d *Dir) lastSegmentOf(ctx context.Context, t wal.Timeline) (start wal.LSN) {
	_ = d.AsUser(func() error {
		written, err := walfile.ListWritten(ctx, d.Path("pg_wal"))
		for _, w := range written {
			if of, err := wal.TimelineOfSegment(w.Name); err == nil && of == t && w.Begun == t {
				start = max(start, w.Start)
			}
		}
		return err
	})
	return start
}
