//go:build lab

package inplace

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

func TestMain(m *testing.M) {
	lab.Hook()
	os.Exit(m.Run())
}

// node is the one that is repaired, and other is one that keeps its power.
const node, other = "n2", "n3"

// The places of the node's data.
const (
	home   = "/var/lib/postgresql"
	volume = home + "/volume" // is mounted on the data directory
	walDir = home + "/wal"
	space  = home + "/space"
)

const rows = 25000 // of 1 kB each, in each table

// cluster is a lab whose nodes stay off after a fencing.
type cluster struct {
	*lab.Lab
	t *testing.T
}

func up(t *testing.T) cluster {
	t.Helper()
	agent, err := filepath.Abs("../../bin/pgsqlms")
	require.NoError(t, err)
	l, err := lab.Up(t.Context(), lab.Config{
		Name: fmt.Sprintf("i%d", os.Getpid()%1_000_000), Agent: agent, Sync: true, FenceReboot: -1, Tied: true,
		RestToken: true,
	}, nil)
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			if dir, err := os.MkdirTemp("", "pgsqlms-inplace-"); err == nil {
				t.Logf("logs of all nodes: %s, %v", dir, l.CollectLogs(dir))
			}
		}
		assert.NoError(t, l.Down(context.Background()))
	})
	c := cluster{l, t}
	c.fill()
	c.spread()
	return c
}

// fill gives each node a file of its own, and creates a table in a tablespace and one outside of it.
func (c cluster) fill() {
	for _, n := range c.Nodes() {
		c.run(n.Name, "install -d -o postgres -m 0700 "+space)
		c.run(n.Name, "su postgres -c 'hostname > $data/own; touch $data/only-$(hostname)'")
	}
	primary := c.primary()
	c.sql(primary, "create tablespace space location '"+space+"'")
	c.sql(primary, fmt.Sprintf(`create table big as select repeat('x', 1000) as what from generate_series(1, %d);
		create table apart tablespace space as table big`, rows))
}

// spread moves the node's data to their places.
func (c cluster) spread() {
	c.run(other, "crm_standby --node "+node+" --update on")
	c.awaitStatus("the instance is stopped", func(s *lab.Status) bool {
		return s.Nodes[node].Role == "" && s.DCState == "S_IDLE"
	})
	c.run(node, "mv $data/pg_wal "+walDir+"; ln -s "+walDir+" $data/pg_wal; mv $data "+volume+"; mkdir $data")
	c.run(node, "chown root: $data/..; chmod 755 $data/..")
	c.mount()
	c.run(other, "crm_standby --node "+node+" --delete")
	require.NoError(c.t, c.WaitWhole(c.t.Context()))
}

func (c cluster) mount() { c.run(node, "mount --bind "+volume+" $data") }

// shell runs a script on a node, with the data directory in $data.
func (c cluster) shell(ctx context.Context, on, script string) (string, error) {
	r, err := c.Exec(ctx, on, lab.ExecOptions{Dir: "/tmp", Env: []string{"data=" + c.PGData()}}, "sh", "-ec", script)
	if err == nil && r.Code != 0 {
		err = fmt.Errorf("on %s: %s: exit code %d\n%s%s", on, script, r.Code, r.Stdout, r.Stderr)
	}
	return strings.TrimSpace(r.Stdout), err
}

func (c cluster) run(on, script string) string {
	c.t.Helper()
	out, err := c.shell(c.t.Context(), on, script)
	require.NoError(c.t, err)
	return out
}

func (c cluster) sql(on, query string) string {
	c.t.Helper()
	out, err := c.SQL(c.t.Context(), on, query)
	require.NoError(c.t, err)
	return out
}

func (c cluster) primary() string {
	c.t.Helper()
	primary, err := c.Primary(c.t.Context())
	require.NoError(c.t, err)
	return primary
}

func (c cluster) await(what string, missing func(context.Context) error) {
	c.t.Helper()
	require.NoError(c.t, lab.Await(c.t.Context(), lab.HangLimit, 300*time.Millisecond, missing), what)
	c.t.Log(what)
}

// awaitScript waits until a script succeeds on the node, and returns its output.
func (c cluster) awaitScript(what, script string) (out string) {
	c.t.Helper()
	c.await(what, func(ctx context.Context) (err error) {
		out, err = c.shell(ctx, node, script)
		return err
	})
	return out
}

func (c cluster) awaitStatus(what string, holds func(*lab.Status) bool) {
	c.t.Helper()
	c.await(what, func(ctx context.Context) error {
		s, err := c.Status(ctx)
		if err == nil && !holds(s) {
			err = fmt.Errorf("found %+v", s)
		}
		return err
	})
}

// awaitRefusal waits until a start on the node has failed for a reason, and Pacemaker is done with that.
func (c cluster) awaitRefusal(reason string) {
	c.t.Helper()
	c.awaitStatus("the start is refused: "+reason, func(s *lab.Status) bool {
		return s.DCState == "S_IDLE" && s.Nodes[node].Role == "" &&
			slices.ContainsFunc(s.Failures, func(f string) bool {
				return strings.Contains(f, "start_0 on "+node) && strings.Contains(f, reason)
			})
	})
}

// cutPower takes the node's power, and waits until the others have fenced it and have a primary.
func (c cluster) cutPower() {
	c.t.Helper()
	c.killAndAwaitFencing()
	require.NoError(c.t, c.WaitReady(c.t.Context()))
}

func (c cluster) killAndAwaitFencing() {
	c.t.Helper()
	before, err := c.Fencings()
	require.NoError(c.t, err)
	require.NoError(c.t, c.KillNode(c.t.Context(), node))
	c.await("the node is fenced", func(context.Context) error {
		now, err := c.Fencings()
		if err == nil && len(now) == len(before) {
			err = errors.New("no fencing yet")
		}
		return err
	})
}

// boot gives the node its power back, and mounts its volume before Pacemaker starts.
func (c cluster) boot() {
	c.t.Helper()
	require.NoError(c.t, c.BootBare(c.t.Context(), node))
	c.mount()
	require.NoError(c.t, c.StartCluster(c.t.Context(), node))
}
