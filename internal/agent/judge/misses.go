package judge

import (
	"context"
	"fmt"
	"time"
)

// AttrMisses is the private node attribute that counts missed answers when the state file cannot be written. Its value
// is <count>@<Unix time in milliseconds>. A stop deletes it together with the vote.
const AttrMisses = "misses"

// missAttributeTimeout bounds reading and writing AttrMisses: two processes that take milliseconds. Of the recommended
// monitor timeout of 10 s, PostgreSQL has had 7.2 s by then (timing.AnswerShare of the 9 s to the deadline), and
// pg_controldata 0.8 s at most.
const missAttributeTimeout = 500 * time.Millisecond

// countMiss counts a monitor without an answer, and returns how many there were in a row. A single one proves nothing:
// the machine may be slow.
//
// The count is kept in the state file. If that cannot be written, because its file system is full or read-only, its
// count is ignored: it may predate an answer that could not be saved either. The count is then kept in AttrMisses,
// which needs no disk. If that fails too, every miss counts as the first. So a primary that may be healthy is not
// restarted because the agent cannot count, and one that hangs causes a warning at every monitor.
func (dc *Decider) countMiss() int {
	dc.State.Update(func(m *State) { m.Misses++ })
	writeErr := dc.State.Flush()
	if writeErr == nil {
		return dc.State.Get().Misses
	}
	ctx, cancel := context.WithTimeout(context.Background(), missAttributeTimeout)
	defer cancel()
	misses, err := dc.countMissInAttribute(ctx)
	if err != nil {
		dc.Log.Warnf("monitors without an answer cannot be counted, so this one counts as the first: %v; %v",
			writeErr, err)
		return 1
	}
	return misses
}

func (dc *Decider) countMissInAttribute(ctx context.Context) (int, error) {
	self, err := dc.Req.NodeName(ctx)
	if err != nil {
		return 0, err
	}
	text, _, err := dc.CRM.Private(ctx, self, dc.Req.Attribute(AttrMisses))
	if err != nil {
		return 0, err
	}
	misses := dc.previousMisses(text) + 1
	text = fmt.Sprintf("%d@%d", misses, time.Now().UnixMilli())
	return misses, dc.CRM.SetPrivate(ctx, self, dc.Req.Attribute(AttrMisses), text)
}

// previousMisses returns the count in a value of AttrMisses, or 0 if it has expired. The value is written at the end of
// a monitor, and the next monitor begins one interval later; with an answered monitor in between, it is two. So a count
// expires after one and a half intervals, and a monitor that gets an answer need not delete it. A monitor that is run
// by hand has no interval, and uses the time that it waits for an answer.
func (dc *Decider) previousMisses(text string) int {
	var misses int
	var at int64
	if _, err := fmt.Sscanf(text, "%d@%d", &misses, &at); err != nil {
		return 0
	}
	limit := dc.Req.Interval * 3 / 2
	if limit <= 0 {
		limit = dc.Req.AnswerTimeout()
	}
	if age := dc.Req.Started.Sub(time.UnixMilli(at)); age > limit || age < -dc.Req.Timeout {
		return 0
	}
	return misses
}
