package clients_test

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/virtualip"
)

// primary is the node b, with connections from the ports of one client.
type primary struct {
	system.Host
	*testing.T
	agent   *agenttest.Agent
	cluster *agenttest.FakeCluster
	ports   string
	ready   []string
}

func (p *primary) Connections(netip.Addr) (virtualip.Connections, error) {
	return virtualip.ParseConnections("5432/192.0.2.50/" + p.ports), nil
}

func onPrimary(t *testing.T, test func(*primary)) {
	agenttest.InBubble(func(t *testing.T) {
		a, cluster := agenttest.New(nil)
		p := &primary{Host: a.Host, T: t, agent: a, cluster: cluster}
		a.Clients.Host = p
		test(p)
	})(t)
}

const unwritten = "unwritten"

// monitor returns the ports that the next monitor writes.
func (p *primary) monitor(ports string) string {
	time.Sleep(time.Second)
	clear(p.cluster.Attributes)
	p.ports = ports
	address := crm.Address{Resource: "ip", IP: netip.MustParseAddr("192.0.2.10")}
	p.agent.Clients.Monitor(p.Context(), []crm.Address{address}, []string{"a", "b", "c"}, p.ready)
	value, written := p.cluster.Attributes["a clients-ip"]
	assert.Equal(p, value, p.cluster.Attributes["c clients-ip"])
	assert.NotContains(p, p.cluster.Attributes, "b clients-ip")
	if !written {
		return unwritten
	}
	return strings.TrimPrefix(virtualip.ParseConnections(value).String(), "5432/192.0.2.50/")
}

func TestOnlyANewConnectionThatLastsCausesAWrite(t *testing.T) {
	onPrimary(t, func(p *primary) {
		assert.Equal(p, unwritten, p.monitor(""))
		assert.Equal(p, unwritten, p.monitor("1,2"))
		assert.Equal(p, "1", p.monitor("1,3"))
		assert.Equal(p, unwritten, p.monitor("1,4"))
		assert.Equal(p, "1,4", p.monitor("1,4"))
		assert.Equal(p, unwritten, p.monitor("1,4"))
		assert.Equal(p, unwritten, p.monitor("4"), "one has ended")
	})
}

func TestAListIsWrittenAgainIfANodeMayLackIt(t *testing.T) {
	onPrimary(t, func(p *primary) {
		p.monitor("1")
		p.cluster.Failing = errors.New("too late")
		assert.Equal(p, "1", p.monitor("1"))
		p.cluster.Failing = nil
		assert.Equal(p, "1", p.monitor("1"), "after an error")
		p.ready = []string{"a"}
		assert.Equal(p, "1", p.monitor("1"), "a standby is back")
		p.agent.Clients.Reset()
		p.monitor("1")
		assert.Equal(p, "1", p.monitor("1"), "the attributes are lost")
		time.Sleep(time.Hour)
		assert.Empty(p, p.monitor(""), "the list is renewed")
		time.Sleep(time.Hour)
		assert.Equal(p, unwritten, p.monitor(""))
	})
}

func TestTheRateOfWritesIsBounded(t *testing.T) {
	onPrimary(t, func(p *primary) {
		writes := 0
		for port := range 600 {
			if p.monitor(fmt.Sprintf("%d,%d", port+1, port+2)) != unwritten {
				writes++
			}
		}
		assert.InDelta(p, 600/5, writes, 7)
	})
}
