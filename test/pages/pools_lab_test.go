//go:build lab && cookbook

package pages

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// rw is the pool of clients.md whose clients write.
const rw = "host=n3 user=admin dbname=rw"

// knowsPasswords lets PgBouncer know its users, and root their passwords.
func (r *reader) knowsPasswords() {
	r.as(balancer, `printf '"%s" "`+password+`"\n' postgres admin > /etc/pgbouncer/userlist.txt
		echo '*:*:*:*:`+password+`' > /root/.pgpass; chmod 600 /root/.pgpass`)
}

// heldClients has clients work through PgBouncer while the role moves, ROUNDS times: each sees a pause and no error, also if what
// holds them is killed.
func (r *reader) heldClients(t *testing.T) {
	r.as(balancer, "HOME=/root pgbench -h localhost -p 6432 -U postgres -i -q rw")
	t.Run("switchovers", func(t *testing.T) {
		rounds, err := strconv.Atoi(cmp.Or(os.Getenv("ROUNDS"), "3"))
		require.NoError(t, err)
		ended := r.bench(t)
		for n := range rounds {
			res := r.switchover(t, []string{"n2", "n1"}[n%2], rw)
			require.Zero(t, res.Code, res.Stdout+res.Stderr)
			t.Log(lastLine(res.Stdout))
		}
		ended()
	})
	t.Run("two pools, and a restart in place", func(t *testing.T) {
		for _, n := range r.Nodes() {
			for _, sql := range []string{"alter system set max_connections = 90", "select pg_reload_conf()"} {
				_, err := r.SQL(r.ctx, n.Name, sql)
				require.NoError(t, err)
			}
		}
		ended := r.bench(t)
		res, err := r.Exec(r.ctx, balancer, lab.ExecOptions{Env: home},
			"pgsqlms", "restart", "--pending", "--yes", "--output", "json", "--pool", rw, "--pool", strings.Replace(rw, "dbname=rw", "dbname=ro", 1))
		require.NoError(t, err)
		require.Zero(t, res.Code, res.Stdout+res.Stderr)
		var said struct{ Pools []struct{ Name string } }
		require.NoError(t, json.Unmarshal([]byte(res.Stdout), &said))
		assert.Len(t, said.Pools, 2)
		ended()
	})
	t.Run("killed", func(t *testing.T) {
		r.as(balancer, "mkdir -p /run/systemd/system; mv /usr/bin/systemd-run /tmp/")
		require.NoError(t, r.WriteFile(balancer, "/usr/bin/systemd-run", []byte(systemdRun), 0o755, ""))
		defer r.as(balancer, "rmdir /run/systemd/system; mv /tmp/systemd-run /usr/bin/")
		for who, kill := range map[string]string{
			"the command":                        "pkill -KILL -f '[p]gsqlms switchover'",
			"the process that holds the clients": "pkill -KILL -f '[p]gsqlms keep-pools'",
			"all that its service has started":   endService,
		} {
			ended := r.bench(t)
			target := map[string]string{"n1": "n2", "n2": "n1"}[r.primary(t)]
			done := make(chan lab.Result, 1)
			go func() { done <- r.switchover(t, target, rw) }()
			r.awaitPaused(t, true)
			r.as(balancer, kill)
			r.awaitPaused(t, false)
			res := <-done
			t.Logf("%s was killed: %s", who, lastLine(res.Stdout+res.Stderr))
			ended()
			r.as(balancer, "crm_resource --clear -r "+lab.CloneResource+" --node "+target)
		}
	})
	for mode, asks := range map[string]string{"transaction": "begin; select 1;", "session": "select 1;"} {
		t.Run(mode+" that does not end", func(t *testing.T) { r.holdsUp(t, mode, asks) })
	}
}

// A service's processes are known by a variable here, as they are to systemd by their control group.
const (
	ofService  = "SERVICE=switchover"
	endService = `for p in /proc/[0-9]*; do
		if tr '\0' '\n' <$p/environ 2>/dev/null | grep -qx ` + ofService + `; then kill -KILL ${p#/proc/}; fi
	done`
	systemdRun = `#!/bin/sh
while case $1 in --*) true ;; *) false ;; esac; do shift; done
exec env -u SERVICE "$@"
`
)

// holdsUp has a client hold its connection to PostgreSQL, so that the pool cannot be paused. The switchover does not begin.
func (r *reader) holdsUp(t *testing.T, mode, asks string) {
	r.as(balancer, "sed -i 's/^pool_mode = .*/pool_mode = "+mode+"/' /etc/pgbouncer/pgbouncer.ini; systemctl restart pgbouncer")
	before := r.primary(t)
	ctx, cancel := context.WithCancel(r.ctx)
	idle := make(chan error, 1)
	go func() {
		_, err := r.Exec(ctx, balancer, lab.ExecOptions{Env: home}, "/bin/sh", "-c",
			"(echo '"+asks+"'; sleep 1000) | psql -h localhost -p 6432 -U postgres rw")
		idle <- err
	}()
	defer func() { cancel(); <-idle }()
	r.awaitConsole(t, "SHOW POOLS", func(row []string) bool { return row[0] == "rw" && row[6] == "1" })
	res := r.switchover(t, map[string]string{"n1": "n2", "n2": "n1"}[before], rw)
	require.Equal(t, 1, res.Code)
	require.Contains(t, strings.Join(strings.Fields(res.Stdout), " "), "refused, nothing was done: database rw of PgBouncer at n3:6432 was not paused within 10 s")
	r.awaitPaused(t, false)
	require.Equal(t, before, r.primary(t))
}

var home = []string{"HOME=/root", "COLUMNS=200"}

func (r *reader) switchover(t *testing.T, target, pool string) lab.Result {
	res, err := r.Exec(r.ctx, balancer, lab.ExecOptions{Env: append(slices.Clone(home), ofService)}, "pgsqlms", "switchover", target, "--yes", "--pool", pool)
	assert.NoError(t, err)
	return res
}

func (r *reader) primary(t *testing.T) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(r.ctx, stateBound)
	defer cancel()
	require.NoError(t, r.WaitWhole(ctx))
	node, err := r.Primary(ctx)
	require.NoError(t, err)
	return node
}

// bench has clients write through the pool until the function that it returns is called: that wants no transaction to have failed.
func (r *reader) bench(t *testing.T) (end func()) {
	t.Helper()
	const script = `cd /tmp; rm -f enough bench.*
		until [ -e enough ]; do pgbench -h localhost -p 6432 -U postgres -n -c 8 -T 3 --log --log-prefix=bench rw || echo "a client failed"; done
		awk '$3 > longest { longest = $3 } END { print "the longest of", NR, "transactions took", longest / 1e6, "s" }' bench.*`
	said := make(chan string, 1)
	go func() {
		res, err := r.Exec(r.ctx, balancer, lab.ExecOptions{Env: home}, "/bin/sh", "-c", script)
		assert.NoError(t, err)
		said <- res.Stdout + res.Stderr
	}()
	r.awaitConsole(t, "SHOW POOLS", func(row []string) bool { return row[0] == "rw" && row[2] != "0" })
	return func() {
		r.as(balancer, "sleep 1; touch /tmp/enough")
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
		res, err := r.Exec(ctx, balancer, lab.ExecOptions{Env: home}, "psql", "-h", "localhost", "-p", "6432", "-U", "admin", "-Atc", command, "pgbouncer")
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
