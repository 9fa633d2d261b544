package standby_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// A connection that takes longer than from one monitor to the next is let come about.
func TestHowOftenAReceiverIsEnded(t *testing.T) {
	ended := func(a *agenttest.Agent) (at []int) {
		for n := 1; n <= 40; n++ {
			if a.Standby.MayReconnect(n) {
				at = append(at, n)
			}
		}
		return at
	}
	assert.Equal(t, []int{2, 17, 32}, ended(agenttest.EverySecond("10000")))
	a, _ := agenttest.New(nil)
	assert.Len(t, ended(a), 40)
}

func TestReplayThatStands(t *testing.T) {
	var m assembly.ActionState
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
		assert.Equal(t, shown, agenttest.EverySecond("10000").Standby.WhyNotStreaming(up, nil, n).Text != "", n)
	}
}
