//go:build lab && matrix

package logical

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

const (
	// bound is for each condition. A copy of a slot is ready after the primary's next list of transactions, written
	// every 15 s.
	bound = lab.HangLimit

	subscriber = lab.OtherSite
	rowsSQL    = "select count(*), count(distinct id), md5(string_agg(id::text, ',' order by id)) from orders"
)

func TestMain(m *testing.M) {
	lab.Hook()
	os.Exit(m.Run())
}

func TestSubscriberGoesOn(t *testing.T) {
	c := newCluster(t)
	c.subscribe()
	stopWrites := c.write()
	defer stopWrites()

	c.sql("n1", "select pg_create_logical_replication_slot('plain', 'pgoutput')")
	c.await("n1", "select failover from pg_replication_slots where slot_name = 'plain'", isTrue)
	c.run("n1", "runuser", "-u", "postgres", "--", c.PGBin()+"/psql", "-c",
		"ALTER_REPLICATION_SLOT plain (FAILOVER false)",
		"host=/var/run/postgresql dbname=postgres replication=database")
	c.sql("n3", "select pg_create_logical_replication_slot('on_standby', 'pgoutput')")
	require.Equal(t, []lostSlot{{"plain", "no failover"}}, c.switchover("n2", "--allow-data-loss"))
	status := c.run("n3", "pgsqlms", "status")
	require.Contains(t, status, "n1: logical slot plain is left")
	require.NotContains(t, status, "on_standby")
	c.sql("n1", "select pg_drop_replication_slot('plain')")
	c.sql("n3", "select pg_drop_replication_slot('on_standby')")
	require.Empty(t, c.switchover("n1")) // n1 has to give up its own slot, and to copy n2's

	c.awaitCopy("n2")
	c.awaitCopy("n3")
	c.await("n1", "show synchronized_standby_slots", func() string { return "pgsqlms_n2, pgsqlms_n3" })
	checked, err := c.Exec(c.ctx, "n2", lab.ExecOptions{}, "pgsqlms", "check", "--verbose")
	require.NoError(t, err)
	require.Contains(t, checked.Stdout, "the standbys copy logical slot warehouse")
	require.Contains(t, checked.Stdout, "no error, 0 warnings")

	require.NoError(t, c.KillNode(c.ctx, "n1")) // for good
	var primary string
	require.NoError(t, lab.Await(c.ctx, bound, 200*time.Millisecond, func(ctx context.Context) (err error) {
		if primary, err = c.Primary(ctx); err == nil && primary == "n1" {
			return fmt.Errorf("the primary is still %s", primary)
		}
		return err
	}))
	c.awaitNewRows(primary, "the failover to "+primary)

	stopWrites()
	c.await(subscriber, rowsSQL, func() string { return c.sql(primary, rowsSQL) })
	require.Equal(t, "t", c.sql(subscriber, "select count(*) = count(distinct id) from orders"))
	t.Log("rows, distinct ones, and their hash on both sides:", c.sql(subscriber, rowsSQL))
}

type cluster struct {
	*lab.Lab
	t   *testing.T
	ctx context.Context
}

func newCluster(t *testing.T) *cluster {
	ctx, cancel := lab.UntilInterrupted(context.Background())
	t.Cleanup(cancel)
	agent, err := filepath.Abs("../../../bin/pgsqlms")
	require.NoError(t, err)
	l, err := lab.Up(ctx, lab.Config{
		Name: fmt.Sprintf("l%d", os.Getpid()%1_000_000), Suite: "trixie", Agent: agent, OtherSite: true,
		FenceReboot: -1, Tied: true, RestToken: true,
		Params: map[string]string{"sync": "strict", "slots": "true"},
		PGConf: map[string]string{
			"wal_level": "logical", "max_slot_wal_keep_size": "1GB", "hot_standby_feedback": "on",
			"sync_replication_slots": "on",
		},
	}, nil)
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if t.Failed() {
			dir, err := os.MkdirTemp("", "pgsqlms-logical-")
			t.Log("logs:", dir, err, l.CollectLogs(dir))
		}
		require.NoError(t, l.Down(ctx))
	})
	c := &cluster{l, t, ctx}
	for _, n := range l.Nodes() {
		c.sql(n.Name, "alter system set primary_conninfo = '"+c.sql(n.Name, "show primary_conninfo")+
			" dbname=postgres'")
		c.sql(n.Name, "select pg_reload_conf()")
	}
	return c
}

// subscribe starts a database at the other site. Its table has no key, so that it would take a row twice. Only
// keepalives end a connection that is being set up at the moment when the virtual IP moves.
func (c *cluster) subscribe() {
	const dir = "/var/lib/postgresql/subscriber"
	c.run(subscriber, "runuser", "-u", "postgres", "--", "sh", "-ec", fmt.Sprintf(
		"%[1]s/initdb -N -A trust -D %[2]s; echo 'host all all all trust' >>%[2]s/pg_hba.conf; "+
			"%[1]s/pg_ctl -D %[2]s -l %[2]s/log -o '-c listen_addresses=* -c wal_receiver_timeout=5s -c "+
			"wal_retrieve_retry_interval=500ms' start",
		c.PGBin(), dir))
	c.sql("n1", "create table orders (id int); create publication orders for table orders")
	c.sql(subscriber, "create table orders (id int)")
	c.sql(subscriber, "create subscription warehouse connection 'host="+c.VIP()+
		" user=postgres dbname=postgres keepalives_idle=2' "+
		"publication orders with (copy_data = false)")
	c.await("n1", "select failover from pg_replication_slots where slot_name = 'warehouse'", isTrue)
}

// write inserts rows at whichever node takes them, until the returned function is called.
func (c *cluster) write() (stop func()) {
	ctx, cancel := context.WithCancel(c.ctx)
	var writer sync.WaitGroup
	writer.Go(func() {
		for id, at := 1, 0; lab.Pause(ctx, 20*time.Millisecond) == nil; id++ {
			attempt, done := context.WithTimeout(ctx, time.Second)
			if _, err := c.SQL(attempt, c.Nodes()[at].Name,
				fmt.Sprintf("insert into orders values (%d)", id)); err != nil {
				at = (at + 1) % len(c.Nodes())
			}
			done()
		}
	})
	return func() { cancel(); writer.Wait() }
}

type lostSlot struct{ Slot, Reason string }

// switchover moves the role once the target has the subscriber's slot, and returns the slots whose loss the plan has
// named.
func (c *cluster) switchover(target string, flags ...string) []lostSlot {
	c.t.Helper()
	c.awaitCopy(target)
	var plan struct {
		Lost []lostSlot `json:"lost_logical_slots"`
	}
	argv := append([]string{"pgsqlms", "switchover", target, "--yes", "--output", "json"}, flags...)
	require.NoError(c.t, json.Unmarshal([]byte(c.run(target, argv...)), &plan))
	c.awaitNewRows(target, "the switchover to "+target)
	return plan.Lost
}

func (c *cluster) awaitCopy(node string) {
	c.t.Helper()
	began := time.Now()
	c.await(node, "select synced and not temporary and invalidation_reason is null from pg_replication_slots where "+
		"slot_name = 'warehouse'", isTrue)
	c.t.Logf("%s has a copy of the slot, after %.1f s", node, time.Since(began).Seconds())
}

// awaitNewRows waits until the subscriber has a row that is written after the call.
func (c *cluster) awaitNewRows(primary, after string) {
	c.t.Helper()
	began := time.Now()
	c.await(subscriber, "select max(id) > "+c.sql(primary, "select max(id) + 1 from orders")+" from orders", isTrue)
	c.t.Logf("the subscriber goes on %.1f s after %s", time.Since(began).Seconds(), after)
}

func isTrue() string { return "t" }

func (c *cluster) await(node, sql string, want func() string) {
	c.t.Helper()
	require.NoError(c.t, lab.Await(c.ctx, bound, 200*time.Millisecond, func(ctx context.Context) error {
		got, err := c.SQL(ctx, node, sql)
		if expected := want(); err == nil && got != expected {
			return fmt.Errorf("%s on %s: found %q, expected %q", sql, node, got, expected)
		}
		return err
	}))
}

func (c *cluster) sql(node, sql string) string {
	c.t.Helper()
	out, err := c.SQL(c.ctx, node, sql)
	require.NoError(c.t, err)
	return out
}

func (c *cluster) run(node string, argv ...string) string {
	c.t.Helper()
	out, err := c.Run(c.ctx, node, argv...)
	require.NoError(c.t, err, out)
	return out
}
