//go:build realpg

package setup

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/pg/pgtest"
)

// newNamespace moves the test's thread into a new network namespace. The thread ends with the test.
func newNamespace(t *testing.T) *os.File {
	runtime.LockOSThread()
	require.NoError(t, unix.Unshare(unix.CLONE_NEWNET))
	f, err := os.Open("/proc/thread-self/ns/net")
	require.NoError(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

// ipIn moves the test's thread into a namespace, and runs commands of ip there.
func ipIn(t *testing.T, namespace *os.File, commands ...string) (last string) {
	require.NoError(t, unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET))
	for _, c := range commands {
		out, err := exec.Command("ip", strings.Fields(c)...).CombinedOutput()
		require.NoError(t, err, "%s: %s", c, out)
		last = string(out)
	}
	return last
}

func TestRealAnAddressBehindAFirewallIsNotFree(t *testing.T) {
	for _, c := range []struct{ family, own, other, flags string }{
		{"-4", "192.0.2.1/24", "192.0.2.10/24", ""}, {"-6", "2001:db8::1/64", "2001:db8::10/64", " nodad"},
	} {
		node, other := newNamespace(t), newNamespace(t)
		ipIn(t, node, fmt.Sprintf("link add e0 type veth peer name e0 netns /proc/%d/fd/%d", os.Getpid(), other.Fd()),
			"link set e0 up",
			"address add dev e0 "+c.own+c.flags)
		ipIn(t, other, "link set e0 up", "address add dev e0 "+c.other+c.flags,
			c.family+" rule add ipproto tcp blackhole")
		for _, namespace := range []*os.File{node, other} {
			pgtest.WaitFor(t, "the link", func() bool {
				return strings.Contains(ipIn(t, namespace, "address show e0 -tentative"), "fe80:")
			})
		}
		finding := func(commands ...string) diagnosis.Level {
			ipIn(t, node, commands...)
			p := &initPlanner{Planner: *newPlanner(t)}
			p.network.Own = []netip.Prefix{netip.MustParsePrefix(c.own)}
			p.checkVirtualIP(t.Context(), netip.MustParsePrefix(c.other).Addr())
			return p.Checks[len(p.Checks)-1].Level
		}
		assert.Equal(t, refusal, finding(), c.other)
		address := netip.MustParsePrefix(c.other).Addr()
		gateway := address.Next().String()
		assert.Equal(t, refusal, finding("route add default via "+gateway),
			"%s has another owner than the gateway", c.other)
		ipIn(t, other, "address add dev e0 "+gateway+c.flags)
		assert.Equal(t, warning, finding("neighbor flush dev e0 nud all"), "the gateway answers for %s", c.other)
		assert.Equal(t, refusal, finding("route replace default via "+address.String()), "%s is the gateway", c.other)
		ipIn(t, other, "address delete dev e0 "+c.other)
		assert.Equal(t, diagnosis.LevelOK, finding(), "%s was given up", c.other)
		assert.Equal(t, warning, finding("link set e0 arp off"), "%s cannot be asked for", c.other)
	}
}

func TestRealInitChoosesTheAgentOfTheVirtualIP(t *testing.T) {
	ipIn(t, newNamespace(t), "link add e0 type veth peer name e1", "address add dev e0 192.0.2.1/24",
		"address add dev lo 198.51.100.1/24")
	p := &initPlanner{Planner: *newPlanner(t)}
	assert.Equal(t, "IPaddr2", p.chooseIPAgent(netip.MustParseAddr("192.0.2.10")), "ours is not installed")
	assert.True(t, p.Refused(), "nor is IPaddr2")
	setuptest.FakeTool(t, p.Root+agentDir+"pgsqlms-ip", "")
	assert.Equal(t, "pgsqlms-ip", p.chooseIPAgent(netip.MustParseAddr("192.0.2.10")))
	assert.Equal(t, "IPaddr2", p.chooseIPAgent(netip.MustParseAddr("198.51.100.10")), "no Ethernet")
}
