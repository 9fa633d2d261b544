package setup

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
	"pgsqlms/metadata"
)

// withIPAgent returns a planner on a node where Pacemaker has not found the agent of the virtual IP.
func withIPAgent(t *testing.T, agent string) *Planner {
	const probed = `<status><node_state uname="n1"><lrm><lrm_resources><lrm_resource id="ip">
		<lrm_rsc_op operation="monitor" interval="0" rc-code="5" op-status="7"/></lrm_resource></lrm_resources></lrm></node_state></status></cib>`
	cib, err := crm.ParseCIB(strings.NewReplacer("IPaddr2", agent, "</cib>", probed).Replace(setuptest.CIBWith("")))
	require.NoError(t, err)
	p := newPlanner(t)
	p.CIB, p.Primitive = cib, cib.Resources[0]
	return p
}

func TestJoinNeedsTheAgentOfTheVirtualIP(t *testing.T) {
	for agent, refused := range map[string]bool{metadata.AddressAgent: true, crm.IPaddr2: false} {
		p := withIPAgent(t, agent)
		p.admitVirtualIPs()
		assert.Equal(t, refused, p.Refused(), agent)
	}
	p := withIPAgent(t, metadata.AddressAgent)
	setuptest.FakeTool(t, p.Root+agentDir+metadata.AddressAgent, "")
	p.admitVirtualIPs()
	assert.False(t, p.Refused())
	require.Len(t, p.Steps, 1)
	assert.Equal(t, "crm_resource --cleanup -r ip -N n1", p.Steps[0].ByHand)
}

func TestLeaveKeepsTheVirtualIPOfEitherAgent(t *testing.T) {
	for agent, kept := range map[string]int{metadata.AddressAgent: 1, crm.IPaddr2: 1, "awsvip": 0} {
		p := withIPAgent(t, agent)
		assert.Len(t, p.CIB.DeletionOf(p.Primitive).VirtualIPs, kept, agent)
	}
}
