//go:build realpg

package conninfo

import (
	"context"
	"net"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// On the node with the virtual IP, connections to other nodes still come from the node's own address: their pg_hba.conf
// should reject the virtual IP.
func TestRealConnectsFromItsOwnAddress(t *testing.T) {
	ip := func(args ...string) {
		out, err := exec.Command("ip", args...).CombinedOutput()
		require.NoError(t, err, string(out))
	}
	ip("link", "add", "vip0", "type", "veth", "peer", "name", "vip1")
	t.Cleanup(func() { ip("link", "del", "vip0") })
	ip("link", "set", "vip0", "up")
	ip("link", "set", "vip1", "up")
	const own, moving, other = "fd77::11", "fd77::100", "fd77::12"
	ip("-6", "addr", "add", own+"/64", "dev", "vip0", "nodad")
	ip("-6", "addr", "add", moving+"/64", "dev", "vip0", "nodad")

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	there := net.JoinHostPort(other, "5432")
	probe, err := net.Dial("udp", there)
	require.NoError(t, err)
	defer probe.Close()
	require.Equal(t, moving, probe.LocalAddr().(*net.UDPAddr).IP.String(), "the kernel takes the last one")
	require.Equal(t, own, ownAddress(ctx, there, moving).String())
	require.Nil(t, ownAddress(ctx, there, other), "that address is not here")
	ip("-6", "addr", "del", own+"/64", "dev", "vip0")
	require.Nil(t, ownAddress(ctx, there, moving), "there is no other")
}
