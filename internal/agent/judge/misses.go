package judge

import (
	"context"
	"fmt"
	"time"
)

// One monitor that PostgreSQL does not answer says nothing: it may be the machine that
// is slow. It takes some in a row (hangs), and so a count from one monitor to the next. It
// stands in the memory. Where that cannot be written, because its file system is full or
// read-only, it stands in a private attribute of this node, which needs no disk. Where
// neither is to be had each of them counts as the first: a primary that may be healthy
// is not restarted because the agent cannot count, and one that hangs shows as a warning
// at each monitor.

// AttrMisses is a private node attribute: monitors in a row without an answer, and when: <number>@<milliseconds>; see misses.go.
const AttrMisses = "misses"

// missWait bounds what that asks of the cluster, two processes that take milliseconds.
// Of the recommended 10 s, PostgreSQL has had 7.2 by then (answerShare of Deadline's 9), and
// pg_controldata 0.8 at most.
const missWait = 500 * time.Millisecond

// CountMiss counts one more monitor without an answer, and returns how many there were in
// a row. If the memory cannot be written, its count is not used: it may be from before an answer that could not
// be noted either.
func (jd *Judge) CountMiss() int {
	jd.state.Update(func(m *State) { m.Misses++ })
	unwritten := jd.state.Flush()
	if unwritten == nil {
		return jd.state.Get().Misses
	}
	ctx, cancel := context.WithTimeout(context.Background(), missWait)
	defer cancel()
	misses, err := jd.missedByAttribute(ctx)
	if err != nil {
		jd.log.Warnf("monitors without an answer cannot be counted, so this one counts as the first: %v; %v", unwritten, err)
		return 1
	}
	return misses
}

func (jd *Judge) missedByAttribute(ctx context.Context) (int, error) {
	self, err := jd.req.NodeName(ctx)
	if err != nil {
		return 0, err
	}
	text, _, err := jd.crm.Private(ctx, self, jd.req.Attribute(AttrMisses))
	if err != nil {
		return 0, err
	}
	misses := jd.countedBefore(text) + 1
	return misses, jd.crm.SetPrivate(ctx, self, jd.req.Attribute(AttrMisses), fmt.Sprintf("%d@%d", misses, time.Now().UnixMilli()))
}

// countedBefore reads a count and its time, in milliseconds of Unix. Each is made at the end
// of a monitor, and the next one begins an interval later; with an answer in between, it
// is two. A count is believed for one and a half, and no monitor that has an answer needs
// to delete it. By hand there is no interval, and it is the time that one monitor waits.
func (jd *Judge) countedBefore(text string) int {
	var misses int
	var at int64
	if _, err := fmt.Sscanf(text, "%d@%d", &misses, &at); err != nil {
		return 0
	}
	limit := jd.req.Interval * 3 / 2
	if limit <= 0 {
		limit = jd.req.AnswerTimeout()
	}
	if age := jd.req.Started.Sub(time.UnixMilli(at)); age > limit || age < -jd.req.Timeout {
		return 0
	}
	return misses
}
