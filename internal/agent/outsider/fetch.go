package outsider

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/pg/wal"
)

// maxBehind is by how many segments the outsider may be behind this node. A file from further back may be a remnant of
// an old backup, after which WAL was removed.
const maxBehind = 256

// maxTrialSegments is how many segments a trial fetches.
const maxTrialSegments = 8

var errFarAhead = errors.New("PostgreSQL has many segments to restore first")

// scan finds the end of the outsider's WAL on the cluster's lineage.
type scan struct {
	archive system.Restorer
	job     election.Fetch
	own     wal.Position // the end of this node's WAL
	keep    bool         // add the WAL to pg_wal; a trial does not

	end wal.LSN // of the last record that was found
}

// delivery is a segment that restore_command has delivered.
type delivery struct {
	restored.Segment
	start wal.Position
}

// run returns nil if the outsider has no record of the lineage beyond end, and no later timeline.
//
// A failure of restore_command does not prove that a file is missing: cp fails alike when the archive is out of reach.
// So a failure counts only between two deliveries of another file. Unless a partial segment shows the end as well, it
// takes two such failures.
func (s *scan) run(ctx context.Context) error {
	last, next, err := s.forward(ctx)
	if err == nil && last.Name == "" {
		last, err = s.backward(ctx)
	}
	if err != nil {
		return err
	}
	rounds := 2
	if !last.Complete && last.start.Timeline == s.job.Lineage.Timeline {
		rounds = 1
	}
	for range rounds {
		if err := s.expectAbsent(ctx, last, next); err != nil {
			return err
		}
		if err := s.expectUnchanged(ctx, last); err != nil {
			return err
		}
	}
	if began := s.job.Lineage.Parent().End; max(s.own.LSN, s.end) < began {
		return fmt.Errorf("restore_command has no WAL of timeline %d, and this node's ends before that begins at %s",
			s.job.Lineage.Timeline, began)
	}
	return nil
}

// segmentAt returns the start of the segment with an LSN, on the timeline whose file has all the lineage's WAL of that
// segment. The file of an earlier timeline may go on past the switch point.
func (s *scan) segmentAt(at wal.LSN) wal.Position {
	size := wal.LSN(s.archive.SegmentSize())
	start := at - at%size
	return wal.Position{Timeline: s.job.Lineage.At(start + size), LSN: start}
}

// forward fetches from this node's last segment on. It returns the last one that was delivered, if any, and the one
// after it.
func (s *scan) forward(ctx context.Context) (last delivery, next wal.Position, err error) {
	next = s.segmentAt(s.own.LSN)
	err = s.histories(ctx)

	// The outsider may never have followed the last primary. Example: n2 hands over to n1, which begins timeline 7 and
	// is lost before barman has connected. n2 has all WAL before timeline 7, so there is nothing to fetch. The caller
	// makes sure that barman has no segment of timeline 7.
	if errors.Is(err, restored.ErrAbsent) && s.own.LSN >= s.job.Lineage.Parent().End {
		return last, next, nil
	}
	if err != nil {
		return last, next, err
	}
	for n := 0; last.Name == "" || last.Complete; n++ {
		if !s.keep && n == maxTrialSegments {
			return last, next, errFarAhead
		}
		segment, err := s.archive.Segment(ctx, next, s.keep)
		if errors.Is(err, restored.ErrAbsent) {
			break
		}
		if err != nil {
			return last, next, err
		}
		last, s.end = delivery{segment, next}, max(s.end, segment.End)
		next = s.segmentAt(next.LSN + wal.LSN(s.archive.SegmentSize()))
	}
	return last, next, nil
}

// histories adds the history files that this node needs to follow the lineage. Without them the replay stops, and no
// promotion follows.
func (s *scan) histories(ctx context.Context) error {
	for t := s.own.Timeline + 1; t <= s.job.Lineage.Timeline; t++ {
		want, ours := s.job.Lineage.Until(t)
		if !ours {
			continue
		}
		found, err := s.archive.History(ctx, t, false)
		if err == nil && !found.Same(want) {
			err = errors.New("it is not that of the cluster's timeline")
		}
		if err == nil && s.keep {
			_, err = s.archive.History(ctx, t, true)
		}
		if err != nil {
			return fmt.Errorf("%s: %w", t.HistoryFile(), err)
		}
	}
	return nil
}

// backward finds any segment of an outsider that is behind this node. Its steps double, and may pass all the WAL of a
// new outsider. So it tries the segment in which the timeline began, too.
func (s *scan) backward(ctx context.Context) (delivery, error) {
	size, own := wal.LSN(s.archive.SegmentSize()), s.segmentAt(s.own.LSN)
	tries := s.beforeSwitch(own)
	for behind := wal.LSN(1); behind <= maxBehind && behind*size < own.LSN; behind *= 2 {
		start := s.segmentAt(own.LSN - behind*size)
		tries = append(append(tries, start), s.beforeSwitch(start)...)
	}
	if began := s.segmentAt(s.job.Lineage.Parent().End); 0 < began.LSN && began.LSN < own.LSN &&
		own.LSN-began.LSN <= maxBehind*size {
		tries = append(tries, began)
	}
	for _, start := range tries {
		if segment, err := s.archive.Segment(ctx, start, false); !errors.Is(err, restored.ErrAbsent) {
			return delivery{segment, start}, err
		}
	}
	return delivery{}, fmt.Errorf("restore_command finds neither the segment with %s nor an earlier one, expected "+
		"one to show that it reaches the archive", s.own.LSN)
}

// beforeSwitch returns a segment on the timeline on which it begins, if that is another one. An outsider that has
// stopped there has only that file.
func (s *scan) beforeSwitch(start wal.Position) []wal.Position {
	if before := s.job.Lineage.At(start.LSN + 1); before != start.Timeline {
		return []wal.Position{{Timeline: before, LSN: start.LSN}}
	}
	return nil
}

// unrecorded returns the timelines that an absent node may have begun, and that the outsider may have followed after
// the last one that it is known to have. The lineage may have skipped such a number, or used it again.
func (s *scan) unrecorded(known wal.Timeline) []wal.Timeline {
	timelines := slices.Clone(s.job.Unrecorded)
	for t := s.job.Lineage.Timeline; len(timelines) > 0 && t > known &&
		t+election.MaxAncestors > s.job.Lineage.Timeline; t-- {
		timelines = append(timelines, t)
	}
	return timelines
}

// findUnrecorded asks for a timeline's history file. That of the lineage counts as absent, and so does the placeholder
// of a number that the lineage has skipped.
func (s *scan) findUnrecorded(ctx context.Context, t wal.Timeline) error {
	found, err := s.archive.History(ctx, t, false)
	want, ours := s.job.Lineage.Until(t)
	skipped := found.IsPlaceholder() && t < s.job.Lineage.Timeline
	if err == nil && (skipped || ours && found.Same(want)) {
		return restored.ErrAbsent
	}
	return err
}

// historiesAtOnce limits the concurrent requests for history files. Each may be a login by SSH, and sshd begins to drop
// them at ten (MaxStartups).
const historiesAtOnce = 7

// expectAbsent asks concurrently for the next segment and for the timelines that the record may lack.
func (s *scan) expectAbsent(ctx context.Context, last delivery, next wal.Position) error {
	unrecorded := s.unrecorded(last.start.Timeline)
	answers := make([]error, len(unrecorded))
	var asking sync.WaitGroup
	for first := range min(historiesAtOnce, len(unrecorded)) {
		asking.Go(func() {
			for n := first; n < len(unrecorded); n += historiesAtOnce {
				answers[n] = s.findUnrecorded(ctx, unrecorded[n])
			}
		})
	}
	segment, err := s.archive.Segment(ctx, next, false)
	asking.Wait()
	if err == nil {
		return fmt.Errorf("restore_command delivers %s, expected nothing after %s: WAL is missing between them, or "+
			"is still being received", segment.Name, last.Name)
	}
	for n, t := range unrecorded {
		if answers[n] == nil {
			return fmt.Errorf("restore_command delivers %s: an absent node may have acknowledged commits on a "+
				"timeline that the record lacks", t.HistoryFile())
		}
	}
	for _, answer := range append(answers, err) {
		if !errors.Is(answer, restored.ErrAbsent) {
			return answer
		}
	}
	return nil
}

// expectUnchanged fetches a segment again. If it has grown, a primary still sends WAL, whatever fencing has reported.
func (s *scan) expectUnchanged(ctx context.Context, last delivery) error {
	again, err := s.archive.Segment(ctx, last.start, false)
	switch {
	case err != nil:
		return fmt.Errorf("%s was delivered a moment ago: %w", last.Name, err)
	case again.End != last.End || again.Complete != last.Complete:
		return fmt.Errorf("found %s changed, expected no more WAL: a primary still sends it", last.Name)
	}
	return nil
}
