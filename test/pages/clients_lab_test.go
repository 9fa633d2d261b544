//go:build lab

package pages

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/test/lab"
)

// balancer is the machine on which HAProxy, PgBouncer and Prometheus run.
const balancer = lab.Client

// The addresses at which clients write through that machine.
const (
	haproxyAddress   = "192.0.2.200:5000"
	pgbouncerAddress = "192.0.2.200:6432"
)

// balancerFiles are the files to which the pages add lines.
const balancerFiles = "/etc/haproxy/haproxy.cfg /etc/pgbouncer/pgbouncer.ini /etc/pgbouncer/userlist.txt " +
	"/etc/prometheus/prometheus.yml"

var (
	listOfHosts     = task{"clients.md", "A list of hosts"}
	healthChecks    = task{"clients.md", "Health checks"}
	haproxySetup    = task{"clients.md", "HAProxy"}
	prometheusSetup = task{"monitoring.md", "Prometheus and Grafana"}
)

// clients.md, monitoring.md and hooks.md in the quick start's cluster. HAProxy, PgBouncer, Prometheus and libpq's list
// of hosts then find the primary again after a switchover and after the loss of its node. At the end, the hosts get the
// cluster of cloud.md.
func TestClientsOnHosts(t *testing.T) {
	r := newHosts(t, "cr", lab.HostsEquipped)
	c := r.quickStart()
	r.rename("proxy.example.com", balancer, `"PASSWORD"`, `"`+password+`"`, ":PASSWORD", ":"+password)
	r.faults = map[string]func(context.Context, string) error{"checked": r.haproxyHasChecked, "listed": r.listRuleFile}
	r.as(balancer, "for f in "+balancerFiles+"; do [ -e $f.before ] || cp $f $f.before; done")
	r.part("hosts", func() { c.unnoticed(listOfHosts) })
	r.part("health", func() {
		c.unnoticed(healthChecks)
		r.as("n3", "systemd-analyze verify --man=no pgsqlms-http.socket pgsqlms-http.service "+
			"pgsqlms-http@one.service pgsqlms-http-source.socket pgsqlms-http-source.service")
		r.awaitHealth("n1", "n3")
	})
	r.part("haproxy", func() { c.unnoticed(haproxySetup) })
	r.part("pgbouncer", func() {
		c.unnoticed(task{"clients.md", "PgBouncer"})
		r.as(balancer, "systemctl kill --signal=KILL pgbouncer") // it has to come back by itself
		r.reachesBothRoles()
	})
	r.part("prometheus", func() { c.unnoticed(prometheusSetup); r.scraped("n1") })
	r.part("replay lag", r.replayLagAlerts)
	r.part("daily check", r.dailyCheck)
	r.part("journal", func() {
		r.typeFromText("troubleshooting.md", "n1", "journalctl -t pgsqlms")
		assert.Regexp(r.t, `pgsqlms\[\d+\]: .*promot`, r.said)
	})
	r.part("nagios", func() {
		require.NoError(r.t, r.onAll("id nagios || useradd --system nagios"))
		c.unnoticed(task{"monitoring.md", "Nagios and Icinga"})
		r.typeFromText("monitoring.md", "n1", "rm /etc/sudoers.d/pgsqlms")
	})
	r.part("warnings", r.nagiosWarns)
	r.part("asked often", func() { r.askedOften(r.t) })
	r.part("a process for each connection", func() { r.eachConnection(r.t) })
	r.part("hook and pause", c.hookAndPause)
	r.part("pool", c.heldClients)
	r.part("routes", c.routesFollowPrimary)
	r.part("maintenance without Pacemaker", c.healthWithoutPacemaker)
	r.part("disable", r.undoRoutes)
	r.part("cloud", c.withoutVirtualIP)
}

// repeatBlock types again the block of a task that contains a text.
func (r *reader) repeatBlock(k task, text string) {
	r.perform(k, slices.DeleteFunc(r.stepsOf(k), func(s step) bool { return !strings.Contains(s.script, text) })...)
}

// curlRefused is curl's exit code for a closed port.
const curlRefused = 7

// hookAndPause has one switchover serve both procedures. The pool's clients see no error, nor on the way back.
func (c *clients) hookAndPause() {
	r := c.r
	hook, pause := task{"hooks.md", "Run a hook at each promotion"}, task{
		"clients.md", "Pause the pool for a switchover",
	}
	steps := r.stepsOf(hook)
	switchover := slices.IndexFunc(steps, func(s step) bool { return s.kind == "fault" })
	assert.Less(r.t, c.keepsRows(hook, steps[:switchover]), briefGap)
	r.typeFromText(hook.page, "n1", "pcs alert update pgsqlms meta timeout=60s")
	r.as(poolAdmin, "PGPASSWORD="+password+" pgbench -h "+balancer+" -p 6432 -U shop -i -q rw")

	require.Equal(r.t, "n2", c.nextTarget())
	ended := r.bench(r.t)
	c.keepsRows(pause, r.stepsOf(pause))
	r.perform(hook, steps[switchover+1:]...)
	r.typeFromText(hook.page, "n1", "pcs alert remove pgsqlms")

	r.rename("switchover n2", "switchover "+c.nextTarget())
	c.losesNoMore("the way back", func() { r.repeatBlock(pause, "pgsqlms switchover") })
	r.as("n1", "pgsqlms config pool unset --yes")
	ended()
	assert.Equal(r.t, "n1", c.write())
	assert.NotContains(r.t, r.output("n1", "journalctl -t on-promotion"), "is the primary")
}

// undoRoutes undoes the setup of Prometheus, PgBouncer, HAProxy and the health checks.
func (r *reader) undoRoutes() {
	r.as(balancer, "for f in "+balancerFiles+"; do cp $f.before $f; done")
	r.repeatBlock(prometheusSetup, "promtool check")
	r.asked(balancer, 0, `"groups":[]`, "curl -sf http://localhost:9090/api/v1/rules")
	r.as(balancer, "systemctl restart pgbouncer")
	r.repeatBlock(haproxySetup, "haproxy -c")
	closed := []string{haproxyAddress, pgbouncerAddress}
	for _, n := range r.Nodes() {
		r.typeFromText("clients.md", n.Name, "systemctl disable --now pgsqlms-http.socket")
		closed = append(closed, n.Name+":8008")
	}
	for _, address := range closed {
		r.asked(balancer, curlRefused, "", "curl -s --max-time 10 http://"+address)
	}
}

func (r *reader) nagiosWarns() {
	r.as("n1", "crm_attribute --name maintenance-mode --update true")
	r.awaitNagios(1, "PGSQLMS WARNING - n1 is the primary, and no other node could take its place")
	r.as("n1", "crm_attribute --name maintenance-mode --delete")
	r.awaitNagios(0, "PGSQLMS OK - n1 is the primary")

	const socket = "/var/run/postgresql/.s.PGSQL.5432"
	r.as("n1", "mv "+socket+" "+socket+".away")
	r.awaitNagios(1, "PGSQLMS WARNING - n1 is the primary")
	r.asked("n1", 0, "degraded", "crm_mon --output-as xml") // or the monitor's result could arrive after the cleanup
	r.as("n1",
		`printf 'GET /primary HTTP/1.0\r\n\r\n' | RUNTIME_DIRECTORY=$(mktemp -d) pgsqlms http | grep '^HTTP/1.0 200 '`)
	r.as("n1", "mv "+socket+".away "+socket+"; crm_resource --cleanup -r "+lab.Resource)
	r.awaitNagios(0, "PGSQLMS OK - n1 is the primary")
}

func (c *clients) routesFollowPrimary() {
	r := c.r
	target, old := c.nextTarget(), c.write()
	r.as(balancer, `rm -f /tmp/read /tmp/reading-*; cd /etc/pgbouncer; echo 'postgres = host=`+r.VIP()+`' >>pgbouncer.ini; echo '"app" "`+password+`"' >>userlist.txt
		sed -i 's/^pool_mode = .*/pool_mode = transaction\nignore_startup_parameters = statement_timeout/' pgbouncer.ini; systemctl restart pgbouncer`)
	c.gaps(func(ctx context.Context) error { return r.takesRole(ctx, target) })
	r.awaitHealth(target, old)
	r.scraped(target)
	r.awaitNagios(0, "PGSQLMS OK - "+target+" is the primary")

	reads := map[string]func() error{old: r.readSession(r.t, old), "n3": r.readSession(r.t, "n3")}
	c.gaps(func(ctx context.Context) error { return r.PullCord(ctx, target) })
	require.NoError(r.t, r.PlugCord(r.ctx, target))
	primary := c.write()
	standby := map[string]string{old: "n3", "n3": old}[primary]
	r.awaitHealth(primary, standby)
	r.scraped(primary)
	assert.NoError(r.t, reads[standby](), "a session through the read port outlasts the failover")
	r.awaitWhole()
	c.assertAllKept()
}

// healthWithoutPacemaker wants /primary to pass for longer than the 15 s for which Pacemaker's last answer is valid
// anyway.
func (c *clients) healthWithoutPacemaker() {
	r := c.r
	r.giveRole("n1")
	r.as("n1", "crm_attribute --name maintenance-mode --update true")
	r.asked(balancer, 0, `"pause":true`, "curl -s http://n1:8008/patroni")
	// as after their ten minutes
	r.as("n1",
		"systemctl stop pacemaker; systemctl kill --signal=KILL pgsqlms-http.service pgsqlms-http-source.service")
	r.asked(balancer, 0, "", `seen=$(curl -sf http://n1:8008/primary | grep -oP 'dcs_last_seen":\K\d+'); [ $(($(date `+
		`+%s) - seen)) -gt 16 ]`)
	r.awaitHealth("n1", "n3")

	r.as("n1", "systemctl start pacemaker")
	require.NoError(r.t, r.await([]string{"online n1 n2 n3", "idle"}))
	r.as("n1", "crm_resource --wait; crm_attribute --name maintenance-mode --delete")
	require.NoError(r.t, r.await([]string{"ready", "primary n1"}))
	c.assertAllKept()
}

func (r *reader) listRuleFile(ctx context.Context, host string) error {
	_, err := r.Run(ctx, host, "sed", "-i", "s/^rule_files:$/rule_files: [pgsqlms.yml]/",
		"/etc/prometheus/prometheus.yml")
	return err
}

// haproxyHasChecked waits for HAProxy's first checks, before which it takes every server for good.
func (r *reader) haproxyHasChecked(ctx context.Context, host string) error {
	const script = `python3 -c 'import socket; s = socket.socket(socket.AF_UNIX); s.connect("/run/haproxy/admin.sock"); s.send(b"show stat\n"); print(s.makefile().read())' |
		awk -F, '$2 ~ /^n/ && $18 ~ /^UP/ { print $1 "/" $2 }' | xargs`
	return lab.Await(ctx, askBound, lookEvery, func(ctx context.Context) error {
		up, err := r.Run(ctx, host, "sh", "-c", script)
		if want := "write/n1 read/n2 read/n3"; err == nil && strings.TrimSpace(up) != want {
			err = fmt.Errorf("HAProxy uses %q, expected %q", up, want)
		}
		return err
	})
}

// reachesBothRoles checks that each port leads to the role that it is for.
func (r *reader) reachesBothRoles() {
	r.t.Helper()
	r.asked(balancer, 0, `"role":"primary"`, "curl -sf http://n1:8008/primary")
	for way, standby := range map[string]string{
		"-p 5000": "f", "-p 5001": "t", "-p 6432 -d rw": "f", "-p 6432 -d ro": "t",
	} {
		r.asked(balancer, 0, "standby|"+standby, "PGPASSWORD="+password+" psql -h "+balancer+" -U shop "+way+
			` -Atc "select 'standby', pg_is_in_recovery()"`)
	}
}

// gaps has clients write by each way while something befalls the cluster, and tells for how long they could not.
func (c *clients) gaps(befalls func(context.Context) error) {
	r, t := c.r, c.r.t
	t.Helper()
	ids, epoch := writer.IDsAfter(time.Now().UnixMicro()), time.Now()
	login := clientLogin()
	ways := map[string]string{"virtual IP": r.VIP() + ":5432", "HAProxy": haproxyAddress, "PgBouncer": pgbouncerAddress}
	writers := map[string]*writer.Writer{}
	for way, to := range ways {
		w, err := writer.Start(writer.Config{
			Name: strings.ReplaceAll(way, " ", "-"), Address: to, Dial: r.Dialer(lab.Client), IDs: ids, Epoch: epoch,
			Stagger: 200 * time.Millisecond, Every: 50 * time.Millisecond, Retry: 100 * time.Millisecond,
			ConnectTimeout: 2 * time.Second, StatementTimeout: 2 * time.Second, NodeSQL: login.NodeSQL,
			User: login.User, Password: login.Password,
		})
		require.NoError(t, err)
		t.Cleanup(func() { w.Stop() })
		writers[way] = w
	}
	ctx, cancel := context.WithTimeout(r.ctx, stateBound)
	defer cancel()
	listed := r.hostList(ctx, t, epoch)
	for _, w := range writers {
		_, err := w.AwaitAck(ctx, time.Now())
		require.NoError(t, err)
	}
	fault := time.Now()
	require.NoError(t, befalls(ctx))
	for way, w := range writers {
		a, err := w.AwaitAck(ctx, time.Now())
		require.NoError(t, err, way)
		t.Logf("%s: writes go to %s", way, a.Node)
	}
	for way, w := range writers {
		gap := writer.WriteGap(w.Stop(), fault.Sub(epoch))
		t.Logf("%s: no write for %.2f s", way, gap.Length().Seconds())
		assert.False(t, gap.Open)
		assert.Empty(t, c.lostRows(w.History()), way)
	}
	t.Logf("list of hosts: no write for %.2f s", listed(fault).Seconds())
}

// readSession opens a session through HAProxy's read port to a standby. What it returns reads in it.
func (r *reader) readSession(t *testing.T, node string) func() error {
	t.Helper()
	// HAProxy takes the standbys in turn, and the first statement fails on the other one.
	opened := "/tmp/reading-" + node
	script := `until [ -e ` + opened + ` ]; do
		psql -qAt -h localhost -p 5001 -U app postgres -v ON_ERROR_STOP=1 -c "select 1 / (` + clientLogin().NodeSQL + ` = '` + node + `')::int" \
			-c '\! touch ` + opened + `; until [ -e /tmp/read ]; do sleep 0.2; done' -c "select 'still here'" || sleep 0.2
	done`
	ctx, cancel := context.WithTimeout(r.ctx, 4*stateBound)
	t.Cleanup(cancel)
	done := make(chan error, 1)
	go func() {
		res, err := r.Exec(ctx, balancer, lab.ExecOptions{Env: []string{"PGPASSWORD=" + password}}, "/bin/sh",
			"-c", script)
		if err == nil && !strings.Contains(res.Stdout, "still here") {
			err = errors.New(res.Stderr)
		}
		done <- err
	}()
	require.NoError(t, lab.Await(ctx, stateBound, lookEvery, func(ctx context.Context) error {
		_, err := r.Run(ctx, balancer, "test", "-e", opened)
		return err
	}))
	return func() error {
		r.as(balancer, "touch /tmp/read")
		return <-done
	}
}

// awaitNagios waits until the plugin ends with a code, and its line begins with a text.
func (r *reader) awaitNagios(code int, begins string) {
	r.t.Helper()
	require.NoError(r.t, lab.Await(r.ctx, stateBound, time.Second, func(ctx context.Context) error {
		res, err := r.Exec(ctx, "n1", lab.ExecOptions{}, "/bin/sh", "-c", "pgsqlms status --output nagios")
		if err == nil && (res.Code != code || !strings.HasPrefix(res.Stdout, begins)) {
			err = fmt.Errorf("found %d and %q, expected %d and %q", res.Code, res.Stdout, code, begins)
		}
		return err
	}))
}

// eachConnection has systemd's own program start pgsqlms as a socket with Accept=yes does, with the rights that it
// needs to look by itself.
func (r *reader) eachConnection(t *testing.T) {
	for node, want := range map[string]string{"n1": "200", "n2": "503"} {
		r.as(node, `setsid -f timeout 120 setpriv --reuid postgres --regid postgres --groups haclient \
			systemd-socket-activate --accept --inetd -l 8009 /usr/sbin/pgsqlms http </dev/null >/dev/null 2>&1`)
		require.NoError(t, lab.Await(r.ctx, stateBound, lookEvery, func(ctx context.Context) error {
			code, err := r.Run(ctx, balancer, "curl", "-s", "-o", "/dev/null", "-w", "%{http_code}",
				"http://"+node+":8009/primary")
			if err == nil && code != want {
				err = fmt.Errorf("%s answers %s, expected %s", node, code, want)
			}
			return err
		}))
	}
}

// askedOften has a node answer 200 requests a second, each over a connection of its own, as load balancers ask. Its
// database hears little of it.
func (r *reader) askedOften(t *testing.T) {
	const rate, length = 200, 10
	client := http.Client{
		Timeout: stateBound, Transport: &http.Transport{DialContext: r.Dialer(lab.Client), DisableKeepAlives: true},
	}
	sessions := func() int {
		said, err := r.SQL(r.ctx, "n1", "select sum(sessions) from pg_stat_database")
		require.NoError(t, err)
		n, err := strconv.Atoi(said)
		require.NoError(t, err)
		return n
	}
	before, began := sessions(), time.Now()
	took, wrong := make([]time.Duration, rate*length), make([]error, rate*length)
	var asked sync.WaitGroup
	for n := range took {
		time.Sleep(time.Until(began.Add(time.Duration(n) * time.Second / rate)))
		asked.Go(func() {
			sent := time.Now()
			answer, err := client.Get("http://" + r.addressOf("n1") + ":8008/primary")
			took[n] = time.Since(sent)
			if err == nil && answer.StatusCode != http.StatusOK {
				err = errors.New(answer.Status)
			}
			if wrong[n] = err; answer != nil {
				_ = answer.Body.Close()
			}
		})
	}
	asked.Wait()
	lasted, opened := time.Since(began).Seconds(), sessions()-before
	slices.Sort(took)
	t.Logf("%d answers in %.1f s: half of them within %s, 99 %% within %s; meanwhile PostgreSQL had %d new sessions, "+
		"with those of its monitors",
		len(took), lasted, took[len(took)/2].Round(time.Microsecond),
		took[len(took)*99/100].Round(time.Microsecond), opened)
	assert.Less(t, float64(opened), 20*lasted)
	wrong = slices.DeleteFunc(wrong, func(err error) bool { return err == nil })
	assert.Empty(t, wrong[:min(len(wrong), 3)], "%d requests without an answer", len(wrong))
}

// hostList has psql write once after the other by a list of hosts, as the page says. What it returns waits for one more
// write, and tells for how long none was done.
func (r *reader) hostList(ctx context.Context, t *testing.T, epoch time.Time) func(fault time.Time) time.Duration {
	t.Helper()
	timeouts := regexp.MustCompile("connect_timeout=3 keepalives[^`]+").FindString(read(t, "docs/clients.md"))
	require.NotEmpty(t, timeouts)
	script := `while sleep 0.2; do
		last=false; [ -e /tmp/enough ] && last=true
		psql -qAt "host=n1,n2,n3 user=shop target_session_attrs=read-write ` + timeouts + `" \
			-c 'set statement_timeout = 1000' -c 'create temporary table written ()' >/dev/null 2>&1 && date +%s.%N && $last && exit
	done`
	r.as(balancer, "rm -f /tmp/enough")
	done := make(chan string, 1)
	go func() {
		res, err := r.Exec(ctx, balancer, lab.ExecOptions{Env: []string{"PGPASSWORD=" + password}}, "/bin/sh",
			"-c", script)
		if err != nil {
			t.Error(err)
		}
		done <- res.Stdout
	}()
	return func(fault time.Time) time.Duration {
		r.as(balancer, "touch /tmp/enough")
		last, longest := epoch, time.Duration(0)
		for line := range strings.Lines(<-done) {
			var seconds float64
			if _, err := fmt.Sscanf(line, "%f", &seconds); err != nil {
				t.Error(err)
				continue
			}
			at := time.UnixMicro(int64(seconds * 1e6))
			if at.After(fault) {
				longest = max(longest, at.Sub(last))
			}
			last = at
		}
		return longest
	}
}

// awaitHealth waits until two nodes say of themselves what they are.
func (r *reader) awaitHealth(primary, standby string) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.ctx, stateBound)
	defer cancel()
	err := lab.Await(ctx, stateBound, lookEvery, func(ctx context.Context) error {
		for _, path := range []string{"primary", "replica"} {
			for _, n := range []string{primary, standby} {
				want := "503"
				if (path == "primary") == (n == primary) {
					want = "200"
				}
				said, err := r.Run(ctx, balancer, "curl", "-s", "-o", "/dev/null", "-w", "%{http_code}",
					"http://"+n+":8008/"+path)
				if err != nil || said != want {
					return fmt.Errorf("/%s of %s: found %q, expected %s: %w", path, n, said, want, err)
				}
			}
		}
		return nil
	})
	require.NoError(r.t, err)
}

// scraped waits until Prometheus has heard who is the primary.
func (r *reader) scraped(primary string) {
	r.t.Helper()
	err := lab.Await(r.ctx, stateBound, time.Second, func(ctx context.Context) error {
		said, err := r.Run(ctx, balancer, "curl", "-sf", "--data-urlencode",
			"query=max by (node) (pgsqlms_primary) == 1", "http://localhost:9090/api/v1/query")
		if err != nil {
			return err
		}
		var answer struct {
			Data struct {
				Result []struct{ Metric map[string]string }
			}
		}
		if err := json.Unmarshal([]byte(said), &answer); err != nil {
			return err
		}
		if found := answer.Data.Result; len(found) != 1 || found[0].Metric["node"] != primary {
			return fmt.Errorf("found %s, expected %s", said, primary)
		}
		return nil
	})
	require.NoError(r.t, err)
}

func (r *reader) addressOf(node string) string {
	for _, n := range r.Nodes() {
		if n.Name == node {
			return n.Addr
		}
	}
	return ""
}
