package repair

import (
	"fmt"
	"time"

	"pgsqlms/internal/commands/rejoin/assess"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/text/console"
	"pgsqlms/metadata"
)

// The parameter repair_attempts ends a loop of repairs that change nothing. So it counts those from the present
// primary: each promotion may call for one more. A repair that was cut short, or has failed as the one before it, has a
// bound of its own.

const (
	// attemptWindow is the period in which repairs are counted. The parameter's description names it.
	attemptWindow = 24 * time.Hour

	// mostCutShort bounds the repairs that lose their source or their process, which a repair may cause itself.
	mostCutShort = 10

	// The pause after a repair that has failed as the one before doubles from firstRepeatPause to longestRepeatPause.
	firstRepeatPause   = time.Minute
	longestRepeatPause = time.Hour
)

// attempts are a node's repairs from one primary, within attemptWindow.
type attempts struct {
	counted  int
	cutShort int
	repeats  int // of the last failure
	last     journal.Entry
}

// attemptsOn returns the repairs from the primary of a timeline. A stored entry that names none counts for each.
func attemptsOn(t wal.Timeline, entries []journal.Entry, now time.Time) (a attempts) {
	for _, e := range journal.Repairs(entries) {
		switch r := e.Repair; {
		case now.Sub(e.Time) >= attemptWindow, r.Timeline != 0 && r.Timeline != t:
			continue
		case !r.Ended || r.SourceLost:
			a.cutShort++
			continue
		case e.Text != "" && e.Text == a.last.Text:
			a.repeats++
		case r.Way == string(assess.BySweep):
			a.repeats = 0
		default:
			a.counted, a.repeats = a.counted+1, 0
		}
		a.last = e
	}
	return a
}

// judgeAttempts refuses one more repair, finally or for now. It returns the zero Verdict if it has no objection.
//
// A repair that has failed like the previous one is only paused, because its cause may end at any time.
func judgeAttempts(f Situation, way assess.Way, most int, now time.Time) Verdict {
	a := attemptsOn(f.Upstream.End.Timeline, f.Journal, now)
	pause := min(firstRepeatPause<<min(max(a.repeats-1, 0), 10), longestRepeatPause)
	switch since := now.Sub(a.last.Time.Add(a.last.Took)); {
	case way != assess.BySweep && a.counted >= most:
		return Verdict{
			Final: true, Reason: fmt.Sprintf("%s=%d allows no further repair within 24 h%s", metadata.RepairAttempts,
				most, lastTime(f.Journal)),
		}
	case way != assess.BySweep && a.cutShort >= mostCutShort:
		return Verdict{
			Final:  true,
			Reason: fmt.Sprintf("%d repairs were cut short within 24 h%s", a.cutShort, lastTime(f.Journal)),
		}
	case a.repeats > 0 && since >= 0 && since < pause && !f.HasMoreRoom:
		return Verdict{
			Reason: fmt.Sprintf("it has failed %d times for one cause, and is repeated after %s: %s", a.repeats+1,
				console.Duration(pause), a.last.Text),
		}
	}
	return Verdict{}
}

func lastTime(entries []journal.Entry) string {
	if why := LastFailure(entries); why != "" {
		return "; the last time: " + why
	}
	return ""
}
