package faults

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/writer"
)

// The writers at the nodes' own addresses go on while the virtual IP is gone.
func TestOnlyTheVirtualIPCountsAsWritingAgain(t *testing.T) {
	e, a := good()
	e.VIP.Attempts = append(e.VIP.Attempts[:4:4], writer.Attempt{
		ID: 7, Sent: ms(7000), Answered: ms(7300), Kind: writer.Refused,
	})
	breaches := breachesOf(e, a)
	require.Len(t, breaches, 1)
	assert.Equal(t, breach(I6, "no write was acknowledged any more, for 6.3 s until the end"), breaches[0])
}

func TestAnOutageAtTheEndIsSeenAfterALongerOne(t *testing.T) {
	e, a := good()
	e.VIP.Attempts = append(e.VIP.Attempts[:2:2],
		writer.Attempt{ID: 5, Sent: ms(10000), Answered: ms(10010), Kind: writer.Acknowledged, Node: "n2"},
		writer.Attempt{ID: 7, Sent: ms(16000), Answered: ms(16010), Kind: writer.Refused})
	assert.Equal(t, []Breach{breach(I6, "no write was acknowledged any more, for 6.0 s until the end")},
		breachesOf(e, a))
}

func TestWhatFaultsOfTheAddressExplain(t *testing.T) {
	for _, c := range []struct {
		step  Step
		node  string
		moves int
	}{
		{Step{Kind: stepRemoveAddress, Amount: 4}, "n1", 0},
		{Step{Kind: stepRemoveAddress, Amount: 5}, "n1", 1},
		{Step{Kind: stepLoseLink}, "n1", 1},
		{Step{Kind: stepLoseLink, Target: FirstStandby}, "n2", 0},
		{Step{Kind: stepDeadSwitch, Target: AllNodes}, "n1", 1},
	} {
		a := Plan{}.allowance([]string{"n1", "n2", "n3"}, []done{{Step: c.step, Node: c.node, Primary: "n1"}})
		assert.Equal(t, c.moves, a.Promotions.Max, c.step)
		assert.Equal(t, " 0", counts(a.Fencings), c.step)
		assert.Empty(t, a.Diverging, c.step)
		assert.False(t, a.AsyncLoss, c.step)
	}
}

func TestOnlyTheFailuresOfTheAddressMustExpire(t *testing.T) {
	all := []string{"pgsqld_monitor_1000 on n1: error", "pgsqld-ip_start_0 on n2: error"}
	assert.Equal(t, all[1:], failuresOf("pgsqld-ip", all))
}

func TestTheAddressScenariosNeedThatOfInit(t *testing.T) {
	_, leftOut := Shape{Nodes: 3, HostList: true}.Playable(Catalogue())
	assert.Equal(t, []string{"F40", "F41", "F42"}, leftOut)
	_, leftOut = Shape{Nodes: 3, Manual: true}.Playable(Catalogue())
	assert.Equal(t, []string{"F40", "F41", "F42", "F43", "F46", "F47"}, leftOut, "the last three need init")
}
