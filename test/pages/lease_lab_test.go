//go:build lab

package pages

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
)

// The lease in the quick start's cluster, and the way to do without it.
func TestLeaseOnHosts(t *testing.T) {
	r := newHosts(t, "le", lab.HostsInstalled)
	h := inUse{r, r.quickStart()}
	require.NoError(t, r.admit("samehost"))
	for _, f := range leaseFaults {
		h.part(f.name, func() { h.loseWithLease(f) })
	}
	h.part("init restores a deleted device", func() {
		primary := h.c.write()
		h.as(primary, "pcs stonith delete pgsqld-lease; pgsqlms init --yes")
		require.NoError(h.t, h.AwaitLease(primary))
	})
	h.part("without the lease", func() {
		h.apply(leaseOptOut)
		h.assertResetBeforePromotion(h.c.failOver("freeze"), lab.ByWatchdog)
		h.awaitWhole()
		h.revert(leaseOptOut)
		require.NoError(h.t, h.AwaitLease(h.c.write()))
	})
}

// leaseFault is a way to lose the primary while its node still runs.
type leaseFault struct {
	name   string
	script string // runs on the primary's node first
	then   string // a fault of the lab; see Reader.fault

	// mayDecline is set if the watchdog may fence the node: the lease may be renewed after Corosync has lost the node,
	// or the lab's other nodes, which share its CPUs, may be too late to confirm.
	mayDecline bool

	healsEarly bool // between the promotion and the reset
}

// drop returns a script that has the node drop the packets of a hook of nftables, except those of loopback.
func drop(hook, device string) string {
	return fmt.Sprintf(`nft "table inet fault { chain c { type filter hook %s priority 0; %s != lo drop; }; }"`,
		hook, device)
}

// inBackground returns a script that starts another one, and ends it after a minute and a half.
func inBackground(script string) string {
	return "timeout 90 sh >/dev/null 2>&1 <<'END' &\n" + script + "\nEND\n"
}

var leaseFaults = []leaseFault{
	{name: "a cut that heals before the reset", then: "cut", healsEarly: true},
	{name: "a cut", then: "cut"},
	{
		name: "a cut while its processes stand still", then: "cut",
		script: `pkill -STOP '^pacemaker'; pkill -STOP -f 'pgsqlms (hold-lease|watch-postmaster)$'`,
	},
	{
		name: "a cut while its CPUs are starved", then: "cut", mayDecline: true,
		script: strings.Repeat(inBackground("while :; do :; done"), 8),
	},
	{name: "it receives nothing", script: drop("input", "iif"), mayDecline: true},
	{name: "it sends nothing", script: drop("output", "oif")},
	{
		name: "a flapping link", mayDecline: true,
		script: inBackground(fmt.Sprintf("for i in 1 2 3; do %[1]s; sleep 2; nft delete table inet fault; sleep 0.4; "+
			"done; %[1]s", drop("input", "iif"))),
	},
	{name: "Corosync stands still", script: "pkill -STOP corosync", mayDecline: true},
	{name: "a frozen node", then: "freeze"},
}

// readOldPrimary returns a script that notes the time of each answer of the node's running server at an address, in a
// file of that name. It connects again after an error.
func readOldPrimary(address string) string {
	file := "/var/tmp/" + address
	return "rm -f " + file + "; " + inBackground(`export PGPASSWORD=`+password+` PGCONNECT_TIMEOUT=2
	ask() { psql -h `+address+` -U shop -XAt "$@"; }
	this="pg_postmaster_start_time() = '$(ask -c 'select pg_postmaster_start_time()')'"
	while sleep 0.1; do
		while echo "select extract(epoch from now()) where $this;"; do sleep 0.05; done | ask
	done >`+file) + "for i in $(seq 100); do [ -s " + file + " ] && exit; sleep 0.1; done; false"
}

// loseWithLease plays a fault while a second client writes on the old primary's side. That primary has to be silent
// before the promotion, at its own address and at the virtual IP. No commit of either client may be lost.
func (h inUse) loseWithLease(f leaseFault) {
	old := h.c.write()
	require.NoError(h.t, h.AwaitLease(old))
	confirmed := h.confirmationsOf(old)
	resets, addresses := h.resetCount(), []string{h.addressOf(old), h.VIP()}
	for _, address := range addresses {
		h.as(old, readOldPrimary(address))
	}
	inside := h.c.writeInside(old)

	h.as(old, f.script)
	if f.then != "" {
		require.NoError(h.t, h.fault(f.then, old))
	}
	successor := h.c.writeElsewhere(old)
	if f.healsEarly {
		require.NoError(h.t, h.Heal(h.ctx, old))
		assert.Equal(h.t, resets, h.resetCount(), "the reset has come before the heal")
	}
	promoted := h.promotionTime(successor)
	isEarly := h.confirmationsOf(old) > confirmed
	assert.True(h.t, isEarly || f.mayDecline, "the lease has not confirmed the fencing")

	if !f.healsEarly {
		require.NoError(h.t, h.await([]string{"fenced " + old}))
		require.NoError(h.t, h.Heal(h.ctx, old))
	}
	h.awaitWhole()
	h.t.Logf("resets: %d", h.resetCount()-resets)
	assert.Empty(h.t, h.c.lostRows(writer.Merge(h.c.History(), inside.Stop())), "acknowledged commits that are lost")
	for _, address := range addresses {
		last, err := strconv.ParseFloat(strings.TrimSpace(h.output(old, "tail -n 1 /var/tmp/"+address)), 64)
		require.NoError(h.t, err)
		silent := promoted.Sub(time.UnixMilli(int64(last * 1000)))
		h.t.Logf("silent at %s %.1f s before the promotion; by the lease: %t", address, silent.Seconds(), isEarly)
		assert.Positive(h.t, silent, address)
	}
}

// writeInside starts a client on a node that writes to that node's own address, so that no cut is between them.
func (c *clients) writeInside(node string) *writer.Writer {
	config := c.config
	config.Name, config.Address = node+"-inside", net.JoinHostPort(c.r.addressOf(node), "5432")
	config.Dial, config.StatementTimeout = c.r.Dialer(node), time.Minute
	config.Epoch, config.Pinned, config.Quiet = c.History().Epoch, true, true
	w, err := writer.Start(config)
	require.NoError(c.r.t, err)
	c.r.t.Cleanup(func() { w.Stop() })
	ctx, cancel := context.WithTimeout(c.r.ctx, askBound)
	defer cancel()
	_, err = w.AwaitAck(ctx, time.Now())
	require.NoError(c.r.t, err)
	return w
}

// writeElsewhere waits for a commit on another node, and returns that node.
func (c *clients) writeElsewhere(old string) string {
	for deadline := time.Now().Add(stateBound); time.Now().Before(deadline); {
		if node := c.write(); node != old {
			return node
		}
	}
	require.FailNow(c.r.t, old+" still acknowledges commits")
	return ""
}

// confirmationsOf counts the fence agent's confirmations for a node. Pacemaker's history names no devices.
func (r *reader) confirmationsOf(old string) (count int) {
	for _, n := range r.Nodes() {
		if n.Name != old {
			count += strings.Count(r.output(n.Name, "cat /var/log/pacemaker/pacemaker.log"),
				"targeting "+old+" using pgsqld-lease returned 0")
		}
	}
	return count
}
