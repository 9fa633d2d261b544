package outsider

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/restored"
	"pgsqlms/internal/pg/wal"
)

const size = 1000

// archive has WAL of one timeline by the ends of its segments. fault may replace the answer to the nth request for a
// segment, from 1 on.
type archive struct {
	ends    []wal.LSN
	on      wal.Timeline // 1 if it is not set
	history wal.Timeline
	skipped wal.Timeline // has a placeholder
	fault   func(a *archive, n int) error
	asked   int
}

func (*archive) SegmentSize() uint64 { return size }

func (*archive) Has(context.Context, string) (bool, error) { return false, errors.ErrUnsupported }

func (a *archive) Segment(_ context.Context, start wal.Position, _ bool) (restored.Segment, error) {
	if a.asked++; a.fault != nil {
		if err := a.fault(a, a.asked); err != nil {
			return restored.Segment{}, err
		}
	}
	for _, end := range a.ends {
		if start.Timeline == max(1, a.on) && end > start.LSN && end <= start.LSN+size {
			return restored.Segment{Name: fmt.Sprint(uint64(start.LSN)), End: end, Complete: end%size == 0}, nil
		}
	}
	return restored.Segment{}, restored.ErrAbsent
}

func (a *archive) History(_ context.Context, t wal.Timeline, _ bool) (wal.History, error) {
	if t == a.skipped {
		return wal.ParseHistory(t, wal.Placeholder)
	}
	if t != a.history {
		return wal.History{}, restored.ErrAbsent
	}
	return wal.History{Timeline: 1}.After(t, 5800), nil
}

func failing(from, to int, err error) func(*archive, int) error {
	return func(_ *archive, n int) error {
		if n >= from && n <= to {
			return err
		}
		return nil
	}
}

// The steps back from 18500 reach the segments at 10000 and 2000, and the outsider has only those in between.
func TestANewOutsiderThatIsFarBehindIsFound(t *testing.T) {
	s := scan{
		archive: &archive{ends: []wal.LSN{6000, 6100}, on: 2, history: 2},
		job:     election.Fetch{Lineage: wal.History{Timeline: 1}.After(2, 5800)},
		own:     wal.Position{Timeline: 2, LSN: 18500},
	}
	require.NoError(t, s.run(t.Context()))
}

// This node's WAL ends at 5500.
func TestScan(t *testing.T) {
	ahead := []wal.LSN{6000, 7000, 7300}
	grows := func(a *archive, n int) error { a.ends[0] += wal.LSN(n); return nil }
	for name, c := range map[string]struct {
		archive    archive
		lineage    wal.Timeline
		unrecorded []wal.Timeline
		end        wal.LSN
		refusal    string
	}{
		"ahead":                 {archive: archive{ends: ahead}, end: 7300},
		"ends with a segment":   {archive: archive{ends: []wal.LSN{6000}}, end: 6000},
		"behind in the segment": {archive: archive{ends: []wal.LSN{5100}}, end: 5100},
		"some segments behind":  {archive: archive{ends: []wal.LSN{2000, 2100}}},
		"out of reach":          {refusal: "neither the segment"},
		"lost after the first file": {archive: archive{ends: ahead, fault: failing(2, 99, restored.ErrAbsent)},
			refusal: "a moment ago"},
		"out of reach for a moment": {archive: archive{ends: ahead, fault: failing(2, 3, restored.ErrAbsent)},
			refusal: "expected nothing after"},
		"another exit code": {
			archive: archive{ends: []wal.LSN{5600}, fault: failing(2, 2, errors.New("code 2"))}, refusal: "code 2",
		},
		"a stale partial segment": {archive: archive{ends: []wal.LSN{5600, 6200}}, refusal: "WAL is missing"},
		"still receives":          {archive: archive{ends: []wal.LSN{5600}, fault: grows}, refusal: "still sends"},
		"on an unrecorded timeline": {archive: archive{ends: ahead, history: 3}, unrecorded: []wal.Timeline{2, 3},
			refusal: "00000003.history"},
		"lacks the record's history": {archive: archive{ends: ahead}, lineage: 2, refusal: "00000002.history"},
		"lacks the record's WAL": {archive: archive{ends: ahead, history: 2}, lineage: 2,
			refusal: "no WAL of timeline 2"},
	} {
		t.Run(name, func(t *testing.T) {
			job := election.Fetch{Lineage: wal.History{Timeline: 1}, Unrecorded: c.unrecorded}
			if c.lineage != 0 {
				job.Lineage = job.Lineage.After(c.lineage, 5800)
			}
			s := scan{archive: &c.archive, job: job, own: wal.Position{Timeline: 1, LSN: 5500}, keep: true}
			if err := s.run(t.Context()); c.refusal != "" {
				require.ErrorContains(t, err, c.refusal)
			} else {
				require.NoError(t, err)
				require.Equal(t, c.end, s.end)
			}
		})
	}
}

// This node's WAL ends where timeline 2 begins, and the outsider has no history file of that timeline.
func TestAnOutsiderMayNotHaveFollowedTheLastPrimary(t *testing.T) {
	run := func(a system.Restorer) error {
		job := election.Fetch{Lineage: wal.History{Timeline: 1}.After(2, 5800)}
		s := scan{archive: a, job: job, own: wal.Position{Timeline: 1, LSN: 5800}, keep: true}
		return s.run(t.Context())
	}
	require.NoError(t, run(&archive{ends: []wal.LSN{5800}}))
	require.ErrorContains(t, run(&archive{}), "neither the segment")
	require.ErrorContains(t, run(onAllTimelines{&archive{ends: []wal.LSN{5900}}}), "expected nothing after")
}

// onAllTimelines delivers each segment of an archive under the name of any timeline.
type onAllTimelines struct{ *archive }

func (a onAllTimelines) Segment(ctx context.Context, start wal.Position, keep bool) (restored.Segment, error) {
	return a.archive.Segment(ctx, wal.Position{Timeline: 1, LSN: start.LSN}, keep)
}

// The outsider has followed an absent node onto timeline 3, and has nothing of this node's timeline.
func TestAnOutsiderMayBeOnATimelineBelowTheRecords(t *testing.T) {
	first := wal.History{Timeline: 1}
	for name, c := range map[string]struct {
		lineage wal.History
		refused bool
	}{
		"the number was skipped":    {first.After(4, 5800), true},
		"the number was used again": {first.After(3, 5700), true},
		"it is the lineage's":       {first.After(3, 5800).After(4, 5900), false},
	} {
		t.Run(name, func(t *testing.T) {
			job := election.Fetch{Lineage: c.lineage, Unrecorded: []wal.Timeline{5, 6}}
			s := scan{
				archive: &archive{ends: []wal.LSN{5800}, history: 3}, job: job, own: wal.Position{
					Timeline: c.lineage.Timeline, LSN: 5950,
				},
			}
			if err := s.run(t.Context()); c.refused {
				require.ErrorContains(t, err, "00000003.history")
			} else {
				require.NoError(t, err)
			}
		})
	}
}

// archive_command may deliver to the outsider's archive, too. A placeholder beyond the lineage shows that a later
// timeline has begun.
func TestOnlyThePlaceholderOfALaterPromotionHoldsUpTheElection(t *testing.T) {
	job := election.Fetch{Lineage: wal.History{Timeline: 1}.After(4, 5800), Unrecorded: []wal.Timeline{5, 6}}
	run := func(skipped wal.Timeline) error {
		s := scan{
			archive: &archive{ends: []wal.LSN{5800}, skipped: skipped}, job: job, own: wal.Position{
				Timeline: 4, LSN: 5950,
			},
		}
		return s.run(t.Context())
	}
	require.NoError(t, run(3))
	require.ErrorContains(t, run(5), "00000005.history")
}

// The outsider's only segment is the one in which timeline 2 has begun.
func TestAnOutsiderIsFoundThatHasStoppedBeforeASwitchPoint(t *testing.T) {
	job := election.Fetch{Lineage: wal.History{Timeline: 1}.After(2, 5800)}
	s := scan{archive: &archive{ends: []wal.LSN{5700}}, job: job, own: wal.Position{Timeline: 2, LSN: 6500}}
	require.NoError(t, s.run(t.Context()))
}

// stalledArchive answers no request for a history file until resume is closed.
type stalledArchive struct {
	archive
	requests chan wal.Timeline
	resume   chan struct{}
}

func (a *stalledArchive) History(_ context.Context, t wal.Timeline, _ bool) (wal.History, error) {
	a.requests <- t
	<-a.resume
	return wal.History{}, restored.ErrAbsent
}

func TestAllHistoriesAreRequestedButFewAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timelines, maxStartups = 20, 10
		a := &stalledArchive{requests: make(chan wal.Timeline, timelines*timelines), resume: make(chan struct{})}
		s := scan{archive: a}
		for n := range wal.Timeline(timelines) {
			s.job.Unrecorded = append(s.job.Unrecorded, n+2)
		}
		result := make(chan error)
		go func() { result <- s.expectAbsent(t.Context(), delivery{}, wal.Position{}) }()
		synctest.Wait()
		atOnce := len(a.requests)
		close(a.resume)
		require.NoError(t, <-result)
		require.Equal(t, historiesAtOnce, atOnce)
		require.Less(t, atOnce+1, maxStartups, "with the request for the segment")
		require.Len(t, a.requests, timelines)
	})
}
