//go:build lab

package pages

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// rw is the pool of clients.md whose clients write.
const rw = "host=" + balancer + " user=admin dbname=rw"

// poolAdmin is the node that has the password for PgBouncer's console.
const poolAdmin = "n3"

// heldClients has clients work through PgBouncer during switchovers, ROUNDS times: each sees a pause and no error, also
// if what holds them is killed.
func (c *clients) heldClients() {
	r := c.r
	r.part("resumed by hand", func() {
		r.as(poolAdmin, "HOME=/root psql -h "+balancer+" -p 6432 -U admin pgbouncer -c 'PAUSE rw'")
		r.awaitPaused(r.t, true)
		r.perform(task{"clients.md", "Resume a pool by hand"})
		r.awaitPaused(r.t, false)
	})
	r.part("switchovers", func() {
		rounds, err := strconv.Atoi(cmp.Or(os.Getenv("ROUNDS"), "1"))
		require.NoError(r.t, err)
		ended := r.bench(r.t)
		for range rounds {
			res := r.switchoverAsService(r.t, c.nextTarget())
			require.Zero(r.t, res.Code, res.Stdout+res.Stderr)
			r.t.Log(lastLine(res.Stdout))
		}
		ended()
	})
	r.part("two pools, and a restart in place", func() {
		r.awaitWhole()
		r.as(poolAdmin, "pgsqlms config set max_connections=90 --yes")
		ended := r.bench(r.t)
		res, err := r.Exec(r.ctx, poolAdmin, lab.ExecOptions{Env: []string{"HOME=/root"}},
			"pgsqlms", "restart", "--pending", "--yes", "--output", "json", "--pool", rw, "--pool",
			strings.Replace(rw, "dbname=rw", "dbname=ro", 1))
		require.NoError(r.t, err)
		require.Zero(r.t, res.Code, res.Stdout+res.Stderr)
		var said struct{ Pools []struct{ Name string } }
		require.NoError(r.t, json.Unmarshal([]byte(res.Stdout), &said))
		assert.Len(r.t, said.Pools, 2)
		ended()
	})
	r.part("killed", c.poolResumesAfterKill)
	for mode, asks := range map[string]string{"transaction": "begin; select 1;", "session": "select 1;"} {
		r.part(mode+" that does not end", func() { c.holdsUp(mode, asks) })
	}
	c.assertAllKept()
}

func (c *clients) poolResumesAfterKill() {
	r, t := c.r, c.r.t
	for who, kill := range map[string]string{
		"the command":                        "kill -KILL $main",
		"the process that holds the clients": "kill -KILL $(pgrep -P $main -f keep-pools)",
		"all that its service has started":   "systemctl kill --signal=KILL switchover",
	} {
		target, ended := c.nextTarget(), r.bench(t)
		done := make(chan lab.Result, 1)
		go func() { done <- r.switchoverAsService(t, target) }()
		r.awaitPaused(t, true)
		r.as(poolAdmin, "main=$(systemctl show --value --property=MainPID switchover); [ $main -gt 0 ]; "+kill)
		r.awaitPaused(t, false)
		res := <-done
		t.Logf("%s was killed: %s", who, lastLine(res.Stdout+res.Stderr))
		ended()
		r.as(poolAdmin, "crm_resource --clear -r "+lab.CloneResource+" --node "+target)
	}
}

// nextTarget waits until a standby can take over, and returns it.
func (c *clients) nextTarget() string {
	require.NoError(c.r.t, c.r.await([]string{"ready", "idle"}))
	target := "n1"
	if c.write() == target {
		target = "n2"
	}
	require.NoError(c.r.t,
		c.r.run(step{words: []string{target}, script: "pgsqlms switchover --dry-run " + target, asks: true}))
	return target
}

// holdsUp has a client hold its connection to PostgreSQL, so that the pool cannot be paused. The switchover does not
// begin.
func (c *clients) holdsUp(mode, asks string) {
	r, t := c.r, c.r.t
	r.as(balancer, "sed -i 's/^pool_mode = .*/pool_mode = "+mode+
		"/' /etc/pgbouncer/pgbouncer.ini; systemctl restart pgbouncer")
	target, before := c.nextTarget(), c.write()
	ctx, cancel := context.WithCancel(r.ctx)
	idle := make(chan error, 1)
	go func() {
		_, err := r.Exec(ctx, poolAdmin, lab.ExecOptions{Env: home}, "/bin/sh", "-c",
			"(echo '"+asks+"'; sleep 1000) | psql -h client -p 6432 -U shop rw")
		idle <- err
	}()
	defer func() { cancel(); <-idle }()
	r.awaitConsole(t, "SHOW POOLS", func(row []string) bool { return row[0] == "rw" && row[6] == "1" })
	res := r.switchoverAsService(t, target)
	require.Equal(t, 1, res.Code)
	require.Contains(t, strings.Join(strings.Fields(res.Stdout), " "),
		"refused, nothing was done: database rw of PgBouncer at client:6432 was not paused within 10 s")
	r.awaitPaused(t, false)
	require.Equal(t, before, c.write())
}

var home = []string{"HOME=/root", "COLUMNS=200", "PGPASSWORD=" + password}

func (r *reader) switchoverAsService(t *testing.T, target string) lab.Result {
	res, err := r.Exec(r.ctx, poolAdmin, lab.ExecOptions{}, "systemd-run", "--quiet", "--pipe", "--collect",
		"--unit=switchover", "--setenv=HOME=/root",
		"pgsqlms", "switchover", target, "--yes", "--pool", rw)
	assert.NoError(t, err)
	return res
}

// bench has clients write through the pool until the function that it returns is called: that wants no transaction to
// have failed.
func (r *reader) bench(t *testing.T) (end func()) {
	t.Helper()
	const script = `cd /tmp; rm -f enough bench.*
		until [ -e enough ]; do pgbench -h client -p 6432 -U shop -n -c 8 -R 100 -T 3 --log --log-prefix=bench rw || echo "a client failed"; done
		awk '$3 > longest { longest = $3 } END { print "the longest of", NR, "transactions took", longest / 1e6, "s" }' bench.*`
	said := make(chan string, 1)
	go func() {
		res, err := r.Exec(r.ctx, poolAdmin, lab.ExecOptions{Env: home}, "/bin/sh", "-c", script)
		assert.NoError(t, err)
		said <- res.Stdout + res.Stderr
	}()
	r.awaitConsole(t, "SHOW POOLS", func(row []string) bool { return row[0] == "rw" && row[2] != "0" })
	return func() {
		r.as(poolAdmin, "sleep 1; touch /tmp/enough")
		out := <-said
		t.Log(lastLine(out))
		assert.NotContains(t, out, "a client failed")
		assert.Equal(t, strings.Count(out, "failed transactions"), strings.Count(out, "failed transactions: 0 "), out)
	}
}

func (r *reader) awaitPaused(t *testing.T, is bool) {
	t.Helper()
	want := map[bool]string{true: "1", false: "0"}[is]
	r.awaitConsole(t, "SHOW DATABASES", func(row []string) bool { return row[0] == "rw" && row[11] == want })
}

// awaitConsole waits until PgBouncer shows such a row.
func (r *reader) awaitConsole(t *testing.T, command string, is func(row []string) bool) {
	t.Helper()
	err := lab.Await(r.ctx, stateBound, 50*time.Millisecond, func(ctx context.Context) error {
		res, err := r.Exec(ctx, poolAdmin, lab.ExecOptions{Env: home}, "psql", "-h", balancer, "-p", "6432", "-U",
			"admin", "-Atc", command, "pgbouncer")
		if err != nil {
			return err
		}
		for line := range strings.Lines(res.Stdout) {
			if is(strings.Split(strings.TrimSpace(line), "|")) {
				return nil
			}
		}
		return errors.Join(errors.New("not yet"), fmt.Errorf("%s: %s%s", command, res.Stdout, res.Stderr))
	})
	require.NoError(t, err)
}

func lastLine(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return lines[len(lines)-1]
}
