//go:build lab

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/internal/election"
	"pgsqlms/metadata"
	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// One of three nodes is in standby mode when the primary's is lost. The other standby is promoted at once, without the
// vote of the one that is stopped, and writes go on.
func TestStoppedStandbyIsNotWaitedFor(t *testing.T) {
	c := begin(t)
	away, left := c.before.standbys[1], c.before.standbys[0]
	result := c.play(scenario.Scenario{
		Name: "kill of the primary's node while a standby is stopped",
		Inject: func(ctx context.Context, p *scenario.Play) error {
			if err := c.standbyMode(away)(ctx, p); err != nil {
				return err
			}
			if err := awaitErr(ctx, "commits wait for "+left+" only", func() error {
				return errors.Join(listIs(ctx, c.Lab, p.Primary, left), recordIs(ctx, c.Lab, p.Primary, left))
			}); err != nil {
				return err
			}
			if err := c.quiesce(ctx, p.Primary, left); err != nil {
				return err
			}
			return c.KillNode(ctx, p.Primary)
		},
		Mend: c.activeMode(away),
	})
	assert.Equal(t, left, result.After)
	c.end(outcome{
		primary: left, promotions: 1, fenced: []string{result.Before}, restarted: []string{result.Before, away},
	})
}

// listIs says whether a node's commits wait for these standbys; for nobody while it is alone.
func listIs(ctx context.Context, l *lab.Lab, node string, standbys ...string) error {
	want := ""
	if len(standbys) > 0 {
		want = `ANY 1 ("` + strings.Join(standbys, `", "`) + `")`
	}
	found, err := l.SQL(ctx, node, "show synchronous_standby_names")
	if err == nil && found != want {
		err = fmt.Errorf("synchronous_standby_names of %s is %q, expected %q", node, found, want)
	}
	return err
}

// recordIs says whether an election after the loss of this primary needs the vote of one of these standbys, and of no
// other node.
func recordIs(ctx context.Context, l *lab.Lab, primary string, standbys ...string) error {
	text, err := l.Run(ctx, primary, "crm_attribute", "-t", "crm_config", "-n", "pgsqlms-"+lab.Resource, "-G", "-q")
	if err != nil {
		return err
	}
	record, err := election.ParseRecord(strings.TrimSpace(text))
	want := election.Rule{Primary: primary, Need: 1, Of: standbys}
	if err == nil && (len(record.Sync) != 1 || !record.Sync[0].Same(want) || len(record.Next) > 0) {
		err = fmt.Errorf("the record is %s", text)
	}
	return err
}

// Commits wait for one standby alone when Pacemaker is stopped there, and Corosync is not. The other standby returns.
func TestAStandbyReplacesOneWithoutPacemaker(t *testing.T) {
	ctx, l := labWithoutReboots(t, lab.Config{Name: labName() + "p", Nodes: 3, Init: true})
	primary, err := l.Primary(ctx)
	require.NoError(t, err)
	standbys := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(node string) bool { return node == primary })
	returning, stopped := standbys[0], standbys[1]
	awaitList := func(of, standby string) {
		t.Helper()
		require.NoError(t, awaitErr(ctx, of+" waits for "+standby, func() error { return listIs(ctx, l, of, standby) }))
	}
	require.NoError(t, l.StopCluster(ctx, returning))
	awaitList(primary, stopped)

	// A standby can still tell the primary to go on alone while it shuts down. A primary that hands over cannot.
	primary, stopped = stopped, primary
	require.NoError(t, l.StopPacemaker(ctx, stopped))
	require.NoError(t, l.StartCluster(ctx, returning))
	awaitList(primary, returning)
	_, err = l.SQL(ctx, primary, "create table committed ()")
	require.NoError(t, err)
}

// Two nodes: the standby is lost, and writes go on. The primary is lost as well, and the other one is not promoted
// without it. When both are back, the loss of the primary costs nothing again.
func TestTwoNodesWithoutOne(t *testing.T) {
	ctx, l := labWithoutReboots(t, lab.Config{Name: labName() + "b", Nodes: 2, Init: true})
	await := func(what string, missing func() error) {
		t.Helper()
		require.NoError(t, awaitErr(ctx, what, missing))
		t.Log(what)
	}
	primary, err := l.Primary(ctx)
	require.NoError(t, err)
	other := map[string]string{"n1": "n2", "n2": "n1"}[primary]

	config := writer.Config{
		Name: "vip", Address: net.JoinHostPort("vip", "5432"), Dial: l.Dialer(lab.Client), NodeSQL: scenario.NodeSQL,
		Stagger: 20 * time.Millisecond,
	}
	clients, err := writer.Start(config)
	require.NoError(t, err)
	writesOn := func(node, when string) {
		t.Helper()
		began := time.Now()
		await(node+" writes "+when, func() error {
			a, err := clients.AwaitAck(ctx, began)
			if err == nil && a.Node != node {
				err = fmt.Errorf("%s has acknowledged", a.Node)
			}
			return err
		})
		t.Logf("after %s", time.Since(began).Round(10*time.Millisecond))
	}
	writesOn(primary, "with a standby")

	require.NoError(t, l.KillNode(ctx, other))
	writesOn(primary, "without its standby")
	await("it is alone", func() error { return listIs(ctx, l, primary) })
	require.NoError(t, l.Boot(ctx, other))
	await("it waits for the standby again", func() error { return listIs(ctx, l, primary, other) })
	writesOn(primary, "with a standby again")

	// The other node is up, knows that it was left out, and may start PostgreSQL: it has a quorum once the primary is
	// fenced.
	_, err = l.Run(ctx, primary, "crm_attribute", "--node", other, "--name", "standby", "--update", "on")
	require.NoError(t, err)
	await("it is alone again", func() error { return listIs(ctx, l, primary) })
	writesOn(primary, "while the standby is stopped")
	require.NoError(t, l.KillNode(ctx, primary))
	_, err = l.Run(ctx, other, "crm_attribute", "--node", other, "--name", "standby", "--delete")
	require.NoError(t, err)
	await("the other one runs", func() error { _, err := l.SQL(ctx, other, "select 1"); return err })
	require.NoError(t, stays(ctx, "it is not promoted", 15*time.Second, func() error {
		if recovers, err := l.SQL(ctx, other, "select pg_is_in_recovery()"); err == nil && recovers != "t" {
			return fmt.Errorf("%s was promoted without the commits of %s", other, primary)
		}
		return nil
	}))
	require.NoError(t, l.Boot(ctx, primary))
	writesOn(primary, "when it is back")
	await("it waits for the standby once more", func() error { return listIs(ctx, l, primary, other) })
	await("the record says so", func() error { return recordIs(ctx, l, primary, other) })

	require.NoError(t, l.KillNode(ctx, primary))
	writesOn(other, "in its place")
	assertAllKept(ctx, t, clients, config)
}

// A standby is far behind a slow link when the primary is lost. With sync=prefer the new primary goes on without
// it, and is then lost, too: the standby is not promoted with less. When it has caught up, commits wait for it again.
func TestTheLastStandbyIsFarBehind(t *testing.T) {
	ctx, l := labWithoutReboots(t, lab.Config{
		Name: labName() + "f", Nodes: 3, Init: true, Params: parameters{metadata.Sync: metadata.SyncPrefer},
	})
	await := func(what string, missing func() error) {
		t.Helper()
		require.NoError(t, awaitErr(ctx, what, missing))
		t.Log(what)
	}
	old, err := l.Primary(ctx)
	require.NoError(t, err)
	standbys := slices.DeleteFunc([]string{"n1", "n2", "n3"}, func(node string) bool { return node == old })
	next, slow := standbys[0], standbys[1]
	statusSays := func(on, text string) {
		t.Helper()
		var shown lab.Result
		await("status says "+text, func() (err error) {
			shown, err = l.Exec(ctx, on, lab.ExecOptions{}, "pgsqlms", "status")
			if unwrapped := strings.Join(strings.Fields(shown.Stdout), " "); err == nil &&
				!strings.Contains(unwrapped, text) {
				err = errors.New(shown.Stdout)
			}
			return err
		})
		t.Log(shown.Stdout)
	}
	config := writer.Config{
		Name: "vip", Address: net.JoinHostPort("vip", "5432"), Dial: l.Dialer(lab.Client), NodeSQL: scenario.NodeSQL,
		Stagger: 20 * time.Millisecond,
	}
	clients, err := writer.Start(config)
	require.NoError(t, err)
	writesWithin := func(limit time.Duration, since time.Time) {
		t.Helper()
		wait, cancel := context.WithDeadline(ctx, since.Add(limit))
		defer cancel()
		a, err := clients.AwaitAck(wait, since)
		require.NoError(t, err)
		t.Logf("%s acknowledges commits after %s", a.Node, time.Since(since).Round(10*time.Millisecond))
	}
	await("both standbys count", func() error { return recordIs(ctx, l, old, standbys...) })

	require.NoError(t, l.Throttle(ctx, slow, 5432, 200))
	_, err = l.SQL(ctx, old,
		"select count(pg_logical_emit_message(true, 'backlog', repeat('x', 1 << 20))) from generate_series(1, 100)")
	require.NoError(t, err)
	require.NoError(t, l.KillNode(ctx, old))
	lost := time.Now()
	statusSays(next, "wait for "+slow+" to catch up")
	writesWithin(time.Minute, lost)
	statusSays(next, "it has acknowledged commits without a synchronous standby")
	require.NoError(t, listIs(ctx, l, next))

	require.NoError(t, l.KillNode(ctx, next))
	require.NoError(t, l.Boot(ctx, old))
	statusSays(slow, next+" may have acknowledged commits while no standby could confirm them")
	require.NoError(t, stays(ctx, "no node is promoted", 15*time.Second, func() error {
		if node, err := l.Primary(ctx); err == nil {
			return fmt.Errorf("%s was promoted without the commits of %s", node, next)
		}
		return nil
	}))
	require.NoError(t, l.Boot(ctx, next))
	writesWithin(lab.HangLimit, time.Now())

	require.NoError(t, l.Unblock(ctx, slow))
	await("both standbys count again", func() error { return recordIs(ctx, l, next, old, slow) })
	assertAllKept(ctx, t, clients, config)
}

// labWithoutReboots is a test's own cluster with synchronous replication, in which a node that is fenced stays off.
func labWithoutReboots(t *testing.T, config lab.Config) (context.Context, *lab.Lab) {
	t.Helper()
	ctx, cancel := context.WithTimeout(interrupted, testBound)
	t.Cleanup(cancel)
	config.Agent, config.Sync, config.Tied, config.Disks, config.FenceReboot = agentUnderTest(t), true, true, true, -1
	l, err := lab.Up(ctx, config, nil)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, l.Down(context.WithoutCancel(ctx))) })
	return ctx, l
}

// assertAllKept ends the writes. No acknowledged row may be lost, and no two nodes may have acknowledged at once.
func assertAllKept(ctx context.Context, t *testing.T, clients *writer.Writer, config writer.Config) {
	t.Helper()
	history := clients.Stop()
	stored, err := writer.Stored(ctx, config, 0)
	require.NoError(t, err)
	verdict := writer.Judge(history, stored)
	t.Logf("%d acknowledged", verdict.Acknowledged)
	assert.Empty(t, verdict.Lost, "acknowledged rows that are lost")
	assert.Empty(t, writer.Overlaps(history))
}
