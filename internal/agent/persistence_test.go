package agent

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/standby"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// What took so many monitors at the intervals of PAF takes as long where they come every second.
func TestHowManyMonitorsALengthOfTimeTakes(t *testing.T) {
	for _, c := range []struct {
		what            timing.Debounce
		every           time.Duration
		monitors        int
		fewest, longest time.Duration
	}{
		{timing.Settled, 15 * time.Second, 2, 15 * time.Second, 15 * time.Second},
		{timing.Settled, 16 * time.Second, 2, 15 * time.Second, 16 * time.Second},
		{timing.Settled, 2 * time.Second, 9, 15 * time.Second, 17 * time.Second},
		{timing.Unreachable, 16 * time.Second, 5, time.Minute, 64 * time.Second},
		{timing.Unreachable, 2 * time.Second, 31, time.Minute, time.Minute},
		{standby.Patience, 16 * time.Second, 3, 30 * time.Second, 32 * time.Second},
		{standby.Patience, 2 * time.Second, 16, 30 * time.Second, 30 * time.Second},
		{standby.Patience, time.Hour, 3, time.Hour, 2 * time.Hour},
		{standby.Patience, 0, 3, 0, 0},
	} {
		n := c.what.In(c.every)
		assert.Equal(t, c.monitors, n, "%v every %s", c.what, c.every)
		span := time.Duration(n-1) * c.every
		assert.GreaterOrEqual(t, span, c.fewest)
		assert.LessOrEqual(t, span, c.longest)
	}
}

func everySecond(timeout string) *agent {
	a, _ := newTestAgent(nil)
	a.req.Request = ocf.ParseRequest([]string{"monitor"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b",
		"OCF_RESKEY_CRM_meta_interval=1000", "OCF_RESKEY_CRM_meta_timeout=" + timeout,
	}, time.Now())
	return a
}

// Each monitor that has no answer waits for it, so that fewer of them make as long a time.
func TestMonitorsThatWaitForAnAnswer(t *testing.T) {
	assert.Equal(t, 5, timing.Hangs.In(everySecond("10000").req.MissInterval()))
	assert.Equal(t, 3, timing.Hangs.In(everySecond("60000").req.MissInterval()))
	a, _ := newTestAgent(nil)
	assert.Equal(t, 3, timing.Hangs.In(a.req.MissInterval()), "by hand")
}

// A count is of one monitor after the other: an answer in between comes a second later.
func TestACountOfEverySecond(t *testing.T) {
	inBubble(func(t *testing.T) {
		a := everySecond("10000")
		text := func(ago time.Duration) string {
			return fmt.Sprintf("2@%d", time.Now().Add(-ago).UnixMilli())
		}
		next, afterAnAnswer := text(time.Second), text(2*time.Second)
		time.Sleep(8 * time.Second) // PostgreSQL is asked, and storage is slow
		assert.Equal(t, 2, a.judge.CountedBefore(next))
		assert.Zero(t, a.judge.CountedBefore(afterAnAnswer))
	})(t)
}

// A connection that takes longer than from one monitor to the next is let come about.
func TestHowOftenAReceiverIsEnded(t *testing.T) {
	ended := func(a *agent) (at []int) {
		for n := 1; n <= 40; n++ {
			if a.standby.MayReconnect(n) {
				at = append(at, n)
			}
		}
		return at
	}
	assert.Equal(t, []int{2, 17, 32}, ended(everySecond("10000")))
	a, _ := newTestAgent(nil)
	assert.Len(t, ended(a), 40)
}

func TestReplayThatStands(t *testing.T) {
	var m actionState
	at := func(l wal.LSN) int { m.CountSameReplay(&l); return m.SameReplayCount }
	assert.Equal(t, []int{1, 2, 1, 1, 2, 3}, []int{at(7), at(7), at(8), at(9), at(9), at(9)})
	m.CountSameReplay(nil)
	assert.Zero(t, m.SameReplayCount)
	assert.Equal(t, 1, at(0))
}

// What is shown is what has lasted, whatever the interval.
func TestWhyItDoesNotStreamIsShownAfterAWhile(t *testing.T) {
	up := pg.Upstream{Refusal: "no entry"}
	for n, shown := range map[int]bool{1: false, 2: false, 15: false, 16: true} {
		assert.Equal(t, shown, everySecond("10000").standby.WhyNotStreaming(up, nil, n).Text != "", n)
	}
}
