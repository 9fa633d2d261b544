//go:build realpg

package virtualip

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
)

// A start runs the test's binary as its background process.
func TestMain(m *testing.M) {
	if len(os.Args) == 2 && os.Args[1] == string(background.AnnounceAddress) {
		code, _ := run(os.Args[1], os.Environ()...)
		os.Exit(int(code))
	}
	os.Exit(m.Run())
}

func run(action string, environ ...string) (ocf.ExitCode, string) {
	var out strings.Builder
	a := Agent{
		Req: ocf.ParseRequest([]string{action}, environ, time.Now()), Log: ocf.NewLogger("", "", environ, &out, true),
		Stdout: &out, Stderr: &out, Environ: environ, Cluster: published(runner.Variable(environ, publishedVariable)),
	}
	code := a.Run(context.Background())
	return code, out.String()
}

// network is a node and a client, each in a network namespace of its own. The test's thread is in the node's, and ends
// with the test.
type network struct {
	*testing.T
	node, client *os.File
	own, virtual netip.Prefix
}

const nodesMAC = "02:00:00:00:00:01"

func inEachFamily(t *testing.T, test func(network)) {
	for name, a := range map[string][2]string{
		"IPv4": {"192.0.2.1/24", "192.0.2.10/24"}, "IPv6": {"2001:db8::1/64", "2001:db8::10/64"},
	} {
		t.Run(name, func(t *testing.T) {
			runtime.LockOSThread()
			n := network{t, newNamespace(t), newNamespace(t), netip.MustParsePrefix(a[0]), netip.MustParsePrefix(a[1])}
			n.ip(n.node, "link add e0 address %s up type veth peer name e0 netns /proc/%d/fd/%d", nodesMAC, os.Getpid(),
				n.client.Fd())
			n.ip(n.client, "link set e0 up")
			n.ip(n.node, "address add dev e0 %s nodad", n.own)
			n.ip(n.client, "address add dev e0 %s/%d nodad", n.own.Addr().Next(), n.own.Bits())
			for _, namespace := range []*os.File{n.node, n.client} {
				pgtest.WaitFor(t, "the link", func() bool {
					return strings.Contains(n.ip(namespace, "address show e0"), "fe80:")
				})
			}
			test(n)
		})
	}
}

func newNamespace(t *testing.T) *os.File {
	require.NoError(t, unix.Unshare(unix.CLONE_NEWNET))
	f, err := os.Open("/proc/thread-self/ns/net")
	require.NoError(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

func (n network) ip(namespace *os.File, format string, args ...any) string {
	require.NoError(n, unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET))
	out, err := exec.Command("ip", strings.Fields(fmt.Sprintf(format, args...))...).CombinedOutput()
	require.NoError(n, err, "%s: %s", format, out)
	require.NoError(n, unix.Setns(int(n.node.Fd()), unix.CLONE_NEWNET))
	return string(out)
}

func (n network) expect(want ocf.ExitCode, action string, environ ...string) string {
	n.Helper()
	code, said := run(action, append([]string{"OCF_RESKEY_ip=" + n.virtual.Addr().String()}, environ...)...)
	require.Equal(n, want, code, "%s %v: %s", action, environ, said)
	return said
}

// misleadClient has the client take another machine for the owner of the virtual IP.
func (n network) misleadClient() {
	n.ip(n.client, "neighbor replace %s dev e0 lladdr 02:00:00:00:00:02 nud stale", n.virtual.Addr())
}

func (n network) clientKnows() bool {
	return strings.Contains(n.ip(n.client, "neighbor show %s", n.virtual.Addr()), nodesMAC)
}

func TestRealStartAndStopAreRepeatable(t *testing.T) {
	inEachFamily(t, func(n network) {
		routes := n.ip(n.node, "-6 route")
		n.expect(ocf.NotRunning, "monitor")
		for range 2 {
			assert.Empty(n, n.expect(ocf.Success, "start"))
			n.expect(ocf.Success, "monitor")
		}
		shown := n.ip(n.node, "address show e0 to %s", n.virtual.Addr())
		assert.Contains(n, shown, n.virtual.String())
		assert.Contains(n, shown, "valid_lft forever")
		assert.Equal(n, n.own.Addr().Is6(), strings.Contains(shown, "nodad"))
		assert.Equal(n, routes, n.ip(n.node, "-6 route"))
		assert.Contains(n, n.ip(n.node, "route get %s", n.virtual.Addr().Next()), "src "+n.own.Addr().String()+" ")
		for range 2 {
			n.expect(ocf.Success, "stop")
			n.expect(ocf.NotRunning, "monitor")
		}
		assert.Contains(n, n.ip(n.node, "address show e0"), n.own.String())
	})
}

func TestRealAMigrationAddsTheAddressAndRemovesNone(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.misleadClient()
		n.expect(ocf.Success, "migrate_from")
		pgtest.WaitFor(n.T, "an announcement", n.clientKnows)
		n.expect(ocf.Success, "migrate_to")
		n.expect(ocf.Success, "monitor")
	})
}

func TestRealAStartAnnouncesMoreThanOnce(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.misleadClient()
		n.expect(ocf.Success, "start")
		pgtest.WaitFor(n.T, "an announcement", n.clientKnows)
		n.misleadClient()
		pgtest.WaitFor(n.T, "another one", n.clientKnows)
	})
}

func TestRealAnnouncementsEndWithTheAddress(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.expect(ocf.Success, "start")
		n.expect(ocf.Success, "stop")
		n.misleadClient()
		n.expect(ocf.NotRunning, string(background.AnnounceAddress))
		assert.False(n, n.clientKnows())
	})
}

func TestRealTheBestDirectRouteDecides(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.ip(n.node, "link add e1 up type veth peer name e2")
		n.ip(n.node, "route add %s dev e1 metric 2000", n.own.Masked())
		n.ip(n.node, "route add %s dev e1", netip.PrefixFrom(n.own.Addr(), 16).Masked())
		n.ip(n.node, "route add %s via %s", n.virtual.Addr(), n.own.Addr().Next())
		n.expect(ocf.Success, "start")
		assert.Contains(n, n.ip(n.node, "address show e0"), n.virtual.String())
	})
}

func TestRealWithoutTheInterface(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.expect(ocf.Success, "start")
		n.ip(n.node, "link set e0 down") // which removes only IPv6 addresses
		n.expect(map[bool]ocf.ExitCode{true: ocf.ErrGeneric, false: ocf.NotRunning}[n.own.Addr().Is4()], "monitor")
		n.expect(ocf.Success, "stop")
		n.ip(n.node, "link delete e0")
		n.expect(ocf.Success, "stop")
		n.expect(ocf.NotRunning, "monitor")
		assert.Contains(n, n.expect(ocf.ErrGeneric, "start"), "is in none of this node's networks")
	})
}

// setCarrier plugs or pulls the node's cable, and waits until the kernel has noticed that.
func (n network) setCarrier(on bool) {
	n.ip(n.client, "link set e0 %s", map[bool]string{true: "up", false: "down"}[on])
	pgtest.WaitFor(n.T, "the carrier", func() bool {
		return strings.Contains(n.ip(n.node, "link show e0"), "state UP") == on
	})
}

func (n network) hasLink(name string) bool {
	up, err := HasLink(n.Context(), n.virtual.Addr(), name)
	require.NoError(n, err)
	return up
}

// recurring returns the environment of a recurring monitor.
func recurring(timeout time.Duration) []string {
	return []string{
		"OCF_RESKEY_CRM_meta_on_node=n1", "OCF_RESKEY_CRM_meta_interval=10000",
		fmt.Sprint("OCF_RESKEY_CRM_meta_timeout=", timeout.Milliseconds()),
	}
}

func TestRealWithoutACarrier(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.expect(ocf.Success, "start")
		assert.Equal(n, []bool{true, true, true, false}, []bool{
			n.hasLink(""), n.hasLink("e0"), n.hasLink("e0:1"), n.hasLink("e9"),
		})
		n.setCarrier(false)
		assert.Equal(n, []bool{false, false}, []bool{n.hasLink(""), n.hasLink("e0")})
		assert.Contains(n, n.expect(ocf.ErrGeneric, "monitor", recurring(2*time.Second)...), "no carrier")
		n.expect(ocf.Success, "stop")
		assert.Contains(n, n.expect(ocf.ErrGeneric, "start"), "no carrier")
		n.expect(ocf.NotRunning, "monitor")
	})
}

func TestRealAMonitorWaitsForTheLink(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.expect(ocf.Success, "start")
		n.setCarrier(false)
		require.NoError(n, unix.Setns(int(n.client.Fd()), unix.CLONE_NEWNET))
		plug := exec.Command("sh", "-c", "sleep 1; ip link set e0 up") // the length of the fault
		require.NoError(n, plug.Start())
		require.NoError(n, unix.Setns(int(n.node.Fd()), unix.CLONE_NEWNET))
		n.expect(ocf.Success, "monitor", recurring(20*time.Second)...)
		require.NoError(n, plug.Wait())
	})
}

func TestRealThePrefixIsThatOfTheNetwork(t *testing.T) {
	inEachFamily(t, func(n network) {
		for _, bits := range []int{n.own.Bits() - 2, n.own.Bits() + 2, n.own.Addr().BitLen()} {
			differs := fmt.Sprint("OCF_RESKEY_cidr_netmask=", bits)
			n.expect(ocf.ErrConfigured, "validate-all", differs)
			assert.Contains(n, n.expect(ocf.Success, "start", differs), "gets the prefix of its network")
			assert.Contains(n, n.ip(n.node, "address show e0"), n.virtual.String())
			n.expect(ocf.Success, "stop", differs)
		}
		n.expect(map[bool]ocf.ExitCode{true: ocf.Success, false: ocf.ErrConfigured}[n.own.Addr().Is4()], "validate-all",
			"OCF_RESKEY_cidr_netmask=255.255.255.0")
	})
}

func TestRealACopyOutsideTheNetworkIsLeftAlone(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.ip(n.node, "link set lo up")
		n.ip(n.node, "link add e1 up type veth peer name e2")
		for _, other := range []string{"lo", "e1"} {
			n.ip(n.node, "address add dev %s %s", other, n.virtual.Addr())
			n.expect(ocf.NotRunning, "monitor")
			n.expect(ocf.Success, "start")
			assert.Contains(n, n.ip(n.node, "address show e0"), n.virtual.String())
			n.expect(ocf.Success, "stop")
			assert.NotContains(n, n.ip(n.node, "address show e0"), n.virtual.String())
			assert.Contains(n, n.ip(n.node, "address show %s", other), n.virtual.Addr().String())
		}
	})
}

func TestRealAStopFindsTheAddressOnAnInterfaceWithoutRoutes(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.expect(ocf.Success, "start")
		n.ip(n.node, "link add e1 up type veth peer name e2")
		n.ip(n.node, "route add %s dev e1", netip.PrefixFrom(n.own.Addr(), 16).Masked())
		n.ip(n.node, "link set e0 down")
		n.expect(ocf.Success, "stop")
		assert.NotContains(n, n.ip(n.node, "address show e0"), n.virtual.String())
	})
}

func TestRealWrongParameters(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.expect(ocf.Success, "start")
		for _, wrong := range []string{
			"cidr_netmask=129", "cidr_netmask=0", "cidr_netmask=255.0.255.0", "ip=", "ip=db", "ip=::1",
			"ip=2001:db8::10%e0", "ip=::ffff:192.0.2.10",
		} {
			wrong = "OCF_RESKEY_" + wrong
			n.expect(ocf.ErrConfigured, "validate-all", wrong)
			n.expect(ocf.ErrConfigured, "start", wrong)
			n.expect(ocf.Success, "stop", wrong)
			n.expect(ocf.NotRunning, "monitor", wrong)
		}
		n.expect(ocf.ErrUnimplemented, "promote")
	})
}

func TestRealDebugOutputSaysWhatWasFound(t *testing.T) {
	inEachFamily(t, func(n network) {
		const debug = "HA_debug=1"
		assert.Contains(n, n.expect(ocf.NotRunning, "monitor", debug),
			"monitor returns 7 (OCF_NOT_RUNNING): this node does not have the address")
		assert.Contains(n, n.expect(ocf.Success, "start", debug), "on interface e0, which is up and has a carrier")
		assert.Contains(n, n.expect(ocf.Success, "monitor", debug), n.virtual.Addr().String()+": on interface e0")
		assert.Empty(n, n.expect(ocf.Success, "monitor"))
		assert.Contains(n, n.expect(ocf.Success, "stop", debug), "stop returns 0 (OCF_SUCCESS): ")
	})
}
