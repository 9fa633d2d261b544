package newdata

import "time"

// Replay follows the WAL that a new standby replays before it streams. After a long clone, or from an archive, that can
// take hours.
type Replay struct {
	segment string    // the furthest that was seen
	since   time.Time // when it was seen first
	began   time.Time
}

const (
	// headwayEvery is how often a replay prolongs a wait.
	headwayEvery = time.Minute
	// LongestReplay ends the wait for a standby that cannot stream, and follows the archive instead.
	LongestReplay = 24 * time.Hour
)

// MovesOn reports whether the wait begins again, because the replay has moved on to this segment. It does so no more
// often than headwayEvery, and no longer than LongestReplay.
func (r *Replay) MovesOn(segment string, now time.Time) bool {
	if segment <= r.segment || now.Sub(r.since) < headwayEvery {
		return false
	}
	if r.segment, r.since = segment, now; r.began.IsZero() {
		r.began = now
		return false
	}
	return now.Sub(r.began) <= LongestReplay
}
