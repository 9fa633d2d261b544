//go:build realpg

package gate

import (
	"net"
	"net/netip"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/pgtest"
)

func sh(t *testing.T, script string) string {
	out, err := exec.Command("sh", "-ec", script).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

// installed returns the gate of a listener, and a function that reports whether that answers at an address.
func installed(t *testing.T, s Shape) (Gate, func(host string) bool) {
	listener, err := net.ListenTCP("tcp", nil)
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	address := listener.Addr().(*net.TCPAddr).AddrPort()
	g := Gate{Port: int(address.Port())}
	require.False(t, g.IsInstalled())
	require.NoError(t, g.Install(t.Context(), s))
	t.Cleanup(func() { sh(t, "nft flush ruleset") })
	return g, func(host string) bool {
		to := netip.AddrPortFrom(netip.MustParseAddr(host), address.Port())
		conn, err := net.DialTimeout("tcp", to.String(), Step)
		if err == nil {
			conn.Close()
		}
		return err == nil
	}
}

func TestRealTheGateShutsByItselfAndThenIsGone(t *testing.T) {
	g, answers := installed(t, Shape{Longest: time.Minute, Guard: 5 * time.Second})
	require.True(t, answers("127.0.0.1"))
	require.False(t, g.IsGuarded())
	require.True(t, g.Open(2*Step))
	pgtest.WaitFor(t, "the end of the opening", g.IsShut)
	assert.False(t, answers("127.0.0.1"))
	pgtest.WaitFor(t, "the end of the guard", func() bool { return !g.IsGuarded() })
	assert.True(t, answers("127.0.0.1"))
}

func TestRealTheTimersOutlastNewRules(t *testing.T) {
	shape := Shape{Longest: time.Minute, Guard: time.Hour}
	g, answers := installed(t, shape)
	require.True(t, g.Open(time.Minute))
	require.True(t, answers("127.0.0.1"))
	require.True(t, g.Open(-time.Second))
	require.NoError(t, g.Install(t.Context(), shape))
	assert.False(t, answers("127.0.0.1"))
	g.Lift()
	assert.True(t, answers("127.0.0.1"))
	require.NoError(t, g.Remove(t.Context()))
	assert.Empty(t, sh(t, "nft list ruleset"))
}

// The two ends of a cable are in one namespace, which is enough for ARP.
func TestRealAShutGateDoesNotClaimItsAddress(t *testing.T) {
	sh(t, "ip link add here up type veth peer name there; ip link set there up; ip address add 192.0.2.10/24 dev here")
	t.Cleanup(func() { sh(t, "ip link delete here") })
	g, _ := installed(t, Shape{
		Addresses: []Address{{netip.MustParseAddr("192.0.2.10"), "here"}}, Longest: time.Minute, Guard: time.Hour,
	})
	isClaimed := func() bool { return strings.Contains(sh(t, "arping -D -c 1 -I there 192.0.2.10 || true"), "reply") }
	require.True(t, g.Open(time.Minute))
	pgtest.WaitFor(t, "a reply", isClaimed)
	require.True(t, g.Open(0))
	assert.False(t, isClaimed())
	g.Lift()
	assert.True(t, isClaimed())
}
