//go:build realpg

package virtualip

import (
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/pgtest"
	"pgsqlms/internal/store/recordfile"
)

// publishedVariable hands the attribute to the background process of a start.
const publishedVariable = "TEST_PUBLISHED"

// published is a cluster in which one node has this value of the attribute.
type published string

func (p published) PrivateOfAll(context.Context, string) (map[string]string, error) {
	return map[string]string{"n2": string(p)}, nil
}

func (n network) inClient(do func()) {
	require.NoError(n, unix.Setns(int(n.client.Fd()), unix.CLONE_NEWNET))
	do()
	require.NoError(n, unix.Setns(int(n.node.Fd()), unix.CLONE_NEWNET))
}

// connect returns both ends of new connections to an address of the node.
func (n network) connect(ip netip.Addr, count int) (clients, servers []*net.TCPConn) {
	listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(netip.AddrPortFrom(ip, 0)))
	require.NoError(n, err)
	defer listener.Close()
	for range count {
		n.inClient(func() {
			client, err := (&net.Dialer{KeepAlive: -1}).Dial("tcp", listener.Addr().String())
			require.NoError(n, err)
			clients = append(clients, client.(*net.TCPConn))
		})
		server, err := listener.AcceptTCP()
		require.NoError(n, err)
		servers = append(servers, server)
	}
	n.Cleanup(func() {
		for _, c := range append(clients, servers...) {
			c.Close()
		}
	})
	return clients, servers
}

// vanish closes a connection without a word to its peer, as the loss of a node does.
func (n network) vanish(c *net.TCPConn) {
	n.setRepairMode(c, 1)
	require.NoError(n, c.Close())
}

func (n network) setRepairMode(c *net.TCPConn, mode int) {
	raw, err := c.SyscallConn()
	require.NoError(n, err)
	require.NoError(n, raw.Control(func(fd uintptr) {
		require.NoError(n, unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_REPAIR, mode))
	}))
}

func (n network) assertReset(clients ...*net.TCPConn) {
	deadline := time.Now().Add(time.Minute)
	for _, client := range clients {
		require.NoError(n, client.SetDeadline(deadline))
		_, err := client.Read(make([]byte, 1))
		require.ErrorIs(n, err, unix.ECONNRESET)
	}
}

func (n network) assertStartResetsLostConnections(count int) {
	ip := n.virtual.Addr()
	n.expect(ocf.Success, "start")
	n.connect(n.own.Addr(), 1)
	clients, servers := n.connect(ip, count+1)
	list, err := Established(ip)
	require.NoError(n, err)
	require.Len(n, list, count+1, "and none to the node's own address")
	for _, server := range servers[1:] {
		n.vanish(server)
	}
	n.misleadClient()
	n.expect(ocf.Success, "start", publishedVariable+"="+Published(ip, time.Now(), list.String()))
	n.assertReset(clients[1:]...)
	_, err = servers[0].Write([]byte("x"))
	require.NoError(n, err)
	_, err = clients[0].Read(make([]byte, 1))
	assert.NoError(n, err, "a connection that is alive stays")
}

func TestRealStartResetsTheConnectionsOfALostNode(t *testing.T) {
	inEachFamily(t, func(n network) { n.assertStartResetsLostConnections(1000) })
}

// The client has used the same port before, for a connection that this node has closed.
func TestRealResetPassesASocketInTimeWait(t *testing.T) {
	inEachFamily(t, func(n network) {
		ip := n.virtual.Addr()
		n.expect(ocf.Success, "start")
		clients, servers := n.connect(ip, 1)
		list, err := Established(ip)
		require.NoError(n, err)
		own, peer := clients[0].LocalAddr(), clients[0].RemoteAddr()
		require.NoError(n, servers[0].Close())
		_, err = clients[0].Read(make([]byte, 1))
		require.ErrorIs(n, err, io.EOF)
		require.NoError(n, clients[0].Close())
		var client net.Conn
		n.inClient(func() { client, err = inRepairMode(own).Dial("tcp", peer.String()) })
		require.NoError(n, err)
		defer client.Close()
		n.setRepairMode(client.(*net.TCPConn), -1) // off, without a probe
		closed, err := sockets(ip, netlink.TCP_TIME_WAIT)
		require.NoError(n, err)
		require.Len(n, closed, 1)

		n.expect(ocf.Success, "start", publishedVariable+"="+Published(ip, time.Now(), list.String()))
		require.NoError(n, client.SetDeadline(time.Now().Add(30*time.Second)))
		_, err = client.Read(make([]byte, 1))
		require.ErrorIs(n, err, unix.ECONNRESET)
	})
}

// inRepairMode returns a dialer that sends nothing, as if it had connected to another node.
func inRepairMode(from net.Addr) *net.Dialer {
	return &net.Dialer{LocalAddr: from, KeepAlive: -1, Control: func(_, _ string, raw syscall.RawConn) (err error) {
		_ = raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_REPAIR, 1) })
		return err
	}}
}

// dropInClient has the client's firewall drop the packets that match.
func (n network) dropInClient(match string) { n.inClient(func() { n.drop(match) }) }

func (n network) drop(match string) {
	out, err := exec.Command("nft", "add table inet f; add chain inet f in { type filter hook input priority 0; }; "+
		"add rule inet f in "+match+" drop").CombinedOutput()
	require.NoError(n, err, "%s", out)
}

func TestRealResetPassesAFirewallThatDropsInvalidPackets(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.dropInClient("ct state invalid")
		n.assertStartResetsLostConnections(3)
	})
}

func TestRealResetReachesAClientThatMissesTheFirstRounds(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.dropInClient("tcp window 1024 limit rate 1/hour burst 10 packets") // five rounds to two connections
		n.assertStartResetsLostConnections(1)
	})
}

// restarting is a cluster that stops and starts the address while it is asked.
type restarting struct{ network }

func (r restarting) PrivateOfAll(context.Context, string) (map[string]string, error) {
	r.expect(ocf.Success, "stop")
	r.expect(ocf.Success, "start")
	list := "5432/" + r.own.Addr().Next().String() + "/1"
	return map[string]string{"n2": Published(r.virtual.Addr(), time.Now(), list)}, nil
}

func TestRealResetEndsWhenTheAddressIsStartedAgain(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.expect(ocf.Success, "start")
		ctx, cancel := context.WithTimeout(n.Context(), 20*time.Second)
		defer cancel()
		Agent{Cluster: restarting{n}}.resetClients(ctx, n.virtual.Addr())
		assert.NoError(n, ctx.Err())
	})
}

func TestRealResetPassesStrictTrackingOnThisNode(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.dropInClient("ct state invalid")
		ip := n.virtual.Addr()
		n.expect(ocf.Success, "start")
		clients, servers := n.connect(ip, 1)
		list, err := Established(ip)
		require.NoError(n, err)
		n.vanish(servers[0])
		n.drop("ct state invalid")
		require.NoError(n, os.WriteFile("/proc/sys/net/netfilter/nf_conntrack_tcp_loose", []byte("0"), 0))
		n.expect(ocf.Success, "start", publishedVariable+"="+Published(ip, time.Now(), list.String()))
		n.assertReset(clients...)
	})
}

func TestRealStartResetsTheStoredConnectionsAfterABoot(t *testing.T) {
	inEachFamily(t, func(n network) {
		ip := n.virtual.Addr()
		environ := []string{recordfile.DirVariable + "=" + n.TempDir(), "OCF_RESOURCE_INSTANCE=ip"}
		n.expect(ocf.Success, "start")
		clients, servers := n.connect(ip, 1)
		list, err := Established(ip)
		require.NoError(n, err)
		n.vanish(servers[0])
		for _, value := range []string{Published(ip, time.Now(), list.String()), ""} {
			require.NoError(n, StoreClients(recordfile.Clients(environ, "ip"), map[string]string{"n2": value}))
		}
		n.expect(ocf.Success, "start", environ...)
		n.assertReset(clients...)
	})
}

func TestRealANodeThatGivesUpResetsItsClients(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.expect(ocf.Success, "start")
		atVirtual, _ := n.connect(n.virtual.Addr(), 2)
		atPort, _ := n.connect(n.own.Addr(), 2)
		other, otherServer := n.connect(n.own.Addr(), 1)
		_, err := GiveUp(n.Context(), atPort[0].RemoteAddr().(*net.TCPAddr).Port, []netip.Addr{n.virtual.Addr()})
		require.NoError(n, err)
		n.assertReset(append(atVirtual, atPort...)...)
		n.expect(ocf.NotRunning, "monitor")
		_, err = otherServer[0].Write([]byte("x"))
		require.NoError(n, err)
		_, err = other[0].Read(make([]byte, 1))
		assert.NoError(n, err, "a connection to another port stays")
	})
}

func TestRealAClientThatHasMissedItsResetIsReminded(t *testing.T) {
	inEachFamily(t, func(n network) {
		n.expect(ocf.Success, "start")
		clients, _ := n.connect(n.virtual.Addr(), 1)
		n.dropInClient("tcp flags & rst == rst limit rate 1/hour burst 1 packets")
		abandoned, err := GiveUp(n.Context(), 0, []netip.Addr{n.virtual.Addr()})
		require.NoError(n, err)
		n.expect(ocf.Success, "start")

		ctx, stop := context.WithCancel(n.Context())
		var readErr error
		require.NoError(n, clients[0].SetDeadline(time.Now().Add(pgtest.Patience)))
		go func() {
			defer stop()
			_, readErr = clients[0].Read(make([]byte, 1))
		}()
		abandoned.Remind(ctx) // in this thread, which is in the node's namespace
		<-ctx.Done()
		assert.ErrorIs(n, readErr, unix.ECONNRESET)
	})
}
