//go:build lab

package pages

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// The lease in the quick start's cluster, and the way to do without it.
func TestLeaseOnHosts(t *testing.T) {
	r := newHosts(t, "le", lab.HostsInstalled)
	h := inUse{r, r.quickStart()}
	h.part("a cut", func() { h.cutWithLease("true") })
	h.part("a cut while its processes stand still", func() {
		h.cutWithLease(`pkill -STOP '^pacemaker'; pkill -STOP -f 'pgsqlms (hold-lease|watch-postmaster)$'`)
	})
	h.part("without the lease", func() {
		h.apply(leaseOptOut)
		h.assertResetBeforePromotion(h.c.failOver("freeze"), lab.ByWatchdog)
		h.awaitWhole()
		h.revert(leaseOptOut)
		require.NoError(h.t, h.AwaitLease(h.c.write()))
	})
}

// readOldPrimary notes the time of each answer on one connection to the node's own address.
const readOldPrimary = `(while echo 'select extract(epoch from now());'; do sleep 0.05; done |
	PGPASSWORD=` + password + ` timeout 60 psql -h "$(hostname)" -U shop -XAt >/var/tmp/read
	) >/dev/null 2>&1 </dev/null &
	for i in $(seq 100); do [ -s /var/tmp/read ] && exit; sleep 0.1; done; false`

// cutWithLease cuts the primary off after a script has run there. It has to be silent before the promotion, which has
// to come before its reset.
func (h inUse) cutWithLease(script string) {
	old := h.c.write()
	require.NoError(h.t, h.AwaitLease(old))
	h.as(old, "rm -f /var/tmp/read; "+readOldPrimary)
	confirmed := h.confirmationsOf(old)
	h.as(old, script)
	require.NoError(h.t, h.Cut(h.ctx, old))
	successor := h.c.write()
	require.NotEqual(h.t, old, successor)
	h.c.assertAllKept()
	promoted := h.promotionTime(successor)
	assert.Equal(h.t, confirmed+1, h.confirmationsOf(old), "by the lease")

	require.NoError(h.t, h.await([]string{"fenced " + old}))
	require.NoError(h.t, h.Heal(h.ctx, old))
	h.awaitWhole()
	last, err := strconv.ParseFloat(strings.TrimSpace(h.output(old, "tail -n 1 /var/tmp/read")), 64)
	require.NoError(h.t, err)
	silent := promoted.Sub(time.UnixMilli(int64(last * 1000)))
	h.t.Logf("%s was silent %.1f s before the promotion", old, silent.Seconds())
	assert.Positive(h.t, silent)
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
