//go:build lab

package pages

import (
	"context"
	"net"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
)

// clients write to the virtual address of hosts that boot systemd.
type clients struct {
	*writer.Writer
	r      *reader
	config writer.Config
}

// startClients lets an application into a cluster that is ready, and returns when it writes.
func (r *reader) startClients() *clients {
	login, err := r.AdmitClient()
	require.NoError(r.t, err)
	return r.clientsOf(login)
}

// clientsOf starts an application that has been let in, and returns when it writes.
func (r *reader) clientsOf(login writer.Config) *clients {
	c := &clients{r: r, config: writer.Config{
		Address: net.JoinHostPort(r.VIP(), "5432"), Dial: r.Dialer(lab.Client), User: login.User,
		Password: login.Password, NodeSQL: login.NodeSQL, Every: 20 * time.Millisecond, Retry: 100 * time.Millisecond,
		Stagger: 200 * time.Millisecond, ConnectTimeout: 2 * time.Second, StatementTimeout: 2 * time.Second,
		IDs: writer.IDsAfter(time.Now().UnixMilli()), // kept hosts have the rows of an earlier run
	}}
	var err error
	c.Writer, err = writer.Start(c.config)
	require.NoError(r.t, err)
	r.t.Cleanup(func() { c.Stop() })
	c.write()
	return c
}

// write waits for a commit that is sent from now on, and returns the node that has acknowledged it.
func (c *clients) write() string {
	c.r.t.Helper()
	ctx, cancel := context.WithTimeout(c.r.ctx, stateBound)
	defer cancel()
	ack, err := c.AwaitAck(ctx, time.Now())
	require.NoError(c.r.t, err)
	return ack.Node
}

// failOver lets a fault befall the primary's node, and waits until clients write on another one. It returns the old
// primary.
func (c *clients) failOver(fault string) string {
	c.r.t.Helper()
	old := c.write()
	require.NoError(c.r.t, c.r.fault(fault, old))
	began := time.Now()
	successor := c.write()
	require.NotEqual(c.r.t, old, successor, "%s %s: it still acknowledges commits", fault, old)
	c.r.t.Logf("%s %s: clients write on %s after %.1f s", fault, old, successor, time.Since(began).Seconds())
	c.assertAllKept()
	return old
}

// during runs a procedure, and waits for a commit after it. It logs and returns the longest time without a commit, and
// the acknowledged rows that the primary lacks, including those that an earlier procedure has lost.
func (c *clients) during(name string, procedure func()) (gap time.Duration, lost []int64) {
	c.r.t.Helper()
	began := time.Now()
	procedure()
	c.write()
	history := c.History()
	gap, lost = writer.WriteGap(history, history.At(began)).Length(), c.lostRows(history)
	c.r.t.Logf("%s: took %.0f s, write gap %.1f s, %d rows lost", name, time.Since(began).Seconds(),
		gap.Seconds(), len(lost))
	return gap, lost
}

// assertAllKept wants every commit that was acknowledged so far to be on the primary.
func (c *clients) assertAllKept() {
	c.r.t.Helper()
	assert.Empty(c.r.t, c.lostRows(c.History()), "acknowledged commits that are lost")
}

// lostRows returns the acknowledged rows that the primary lacks. It wants no two nodes to have acknowledged at once.
func (c *clients) lostRows(history writer.History) []int64 {
	c.r.t.Helper()
	patient := c.config
	patient.ConnectTimeout, patient.StatementTimeout = askBound, askBound
	stored, err := writer.Stored(c.r.ctx, patient, 0)
	require.NoError(c.r.t, err)
	verdict := writer.Judge(history, stored)
	assert.Positive(c.r.t, verdict.Acknowledged)
	assert.Empty(c.r.t, writer.Overlaps(history))
	return verdict.Lost
}
