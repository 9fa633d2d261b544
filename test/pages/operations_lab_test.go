//go:build lab

package pages

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// reinstall stands for an upgrade, since the hosts know only one version of each package.
const reinstall = "DEBIAN_FRONTEND=noninteractive apt-get install --yes --reinstall"

// The routine work on the quick start's cluster. Each part but the last begins and ends with a healthy cluster, and n1 as its primary.
func TestOperationsOnHosts(t *testing.T) {
	r := newHosts(t, "o", lab.HostsInstalled)
	o := routine{r, r.quickStart()}
	for _, p := range []struct {
		page, heading string
		do            func(task)
	}{
		{"operations.md", "Check status", o.online},
		{"operations.md", "Switchover", o.withDowntime},
		{"operations.md", "Take a node out of service", o.withDowntime},
		{"operations.md", "Stop and start the cluster", o.stopAndStart},
		{"operations.md", "Maintenance mode", o.online},
		{"operations.md", "Change the monitor intervals", o.monitors},
		{"operations.md", "Turn the slots off", o.slotsOff},
		{"operations.md", "Replication slots", o.online},
		{"operations.md", "Data on a separate volume", o.online},
		{"security.md", "Replace the certificates", o.certificates},
		{"security.md", "Require TLS", o.requireTLS},
		{"security.md", "Rotate the replication password", o.rotatePassword},
		{"configuration.md", "Change a setting", o.changeSetting},
		{"configuration.md", "Show and unset", o.unsetSetting},
		{"production.md", "Apply the recommended settings", o.online},
		{"production.md", "Limits of the operating system", o.withDowntime},
		{"install.md", "Upgrade", o.upgradeAgent},
		{"upgrades.md", "Minor upgrade of PostgreSQL", o.upgradeMinor},
		{"upgrades.md", "Upgrade the system or Pacemaker", o.upgradeSystem},
	} {
		r.part(p.heading, func() {
			p.do(task{p.page, p.heading})
			o.awaitHealthy()
			if o.c.write() != "n1" {
				require.NoError(r.t, r.fault("home", "n1"))
				o.awaitHealthy()
			}
		})
	}
	last := task{"install.md", "Leave without a primary"}
	r.part(last.heading, func() { o.leaveWithoutPrimary(last) })
}

// routine is a reader whose cluster has clients.
type routine struct {
	*reader
	c *clients
}

func (o routine) awaitHealthy() {
	require.NoError(o.t, o.await([]string{"ready", "candidate n1 n2 n3", "idle"}))
	o.asked("n1", 0, "all is well", "pgsqlms status")
}

// online types a task that promises no downtime.
func (o routine) online(k task) { assert.Less(o.t, o.c.keepsPrimary(k), briefGap) }

// withDowntime types a task that may interrupt the clients. No row may be lost, and no node reset.
func (o routine) withDowntime(k task) {
	before := o.resetCount()
	_, lost := o.c.during(k.heading, func() { o.perform(k) })
	assert.Empty(o.t, lost)
	assert.Equal(o.t, before, o.resetCount())
}

func (o routine) resetCount() int {
	all, err := o.Fencings()
	require.NoError(o.t, err)
	return len(all)
}

// typeInstead replaces texts of the pages until the part ends.
func (o routine) typeInstead(pairs ...string) {
	usual := o.here
	o.here = strings.NewReplacer(append(pairs, packageOnPages, usual.Replace(packageOnPages))...)
	o.t.Cleanup(func() { o.here = usual })
}

func (o routine) assertOnAll(want, sql string) {
	o.t.Helper()
	for _, n := range o.Nodes() {
		assert.Equal(o.t, want, o.sqlOn(n.Name, sql), "on %s: %s", n.Name, sql)
	}
}

func (o routine) stopAndStart(k task) {
	o.sqlOn("n1", "create unlogged table cache as select 7")
	o.withDowntime(k)
	assert.Equal(o.t, "7", o.sqlOn("n1", "table cache"))
	o.sqlOn("n1", "drop table cache")
}

func (o routine) monitors(k task) {
	o.online(k)
	o.typeInstead("=5s", "=1s", "=6s", "=2s")
	o.expect(step{words: []string{"n1"}, script: blockUnder(read(o.t, "docs/"+k.page), k.heading)}, "interval=2s")
	assert.Equal(o.t, 2, strings.Count(o.said, "monitor:"))
}

func (o routine) slotsOff(k task) {
	o.online(k)
	o.assertOnAll("", "select slot_name from pg_replication_slots")
}

func (o routine) certificates(k task) {
	require.NoError(o.t, o.onAll("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=rotated -out server.crt -keyout server.key"))
	o.online(k)
	for _, n := range o.Nodes() {
		o.asked(n.Name, 0, "rotated", "openssl s_client -starttls postgres -connect localhost:5432 </dev/null | openssl x509 -noout -subject")
	}
}

func (o routine) requireTLS(k task) {
	o.online(k)
	o.assertOnAll("host reject\nhostssl scram-sha-256",
		"select distinct type || ' ' || auth_method from pg_hba_file_rules where 'pgsqlms_replicator' = any(user_name) order by 1")
	o.assertOnAll("t", "select current_setting('primary_conninfo') ~ 'sslmode=require'")
	require.NoError(o.t, o.onAll("grep hostssl /var/lib/pgsqlms/pgsqld.blocks"))
	o.assertStandbysReconnect()

	require.NoError(o.t, o.onAll("cd "+o.PGConf()+`; for file in pg_hba.conf postgresql.conf; do mv $file.[0-9]* $file; done
		su - postgres -c "psql -c 'select pg_reload_conf()'"; pgsqlms join`))
	o.as("n2", "PGPASSWORD="+password+" psql 'host="+o.VIP()+" user=shop sslmode=disable' -c select")
}

func (o routine) rotatePassword(k task) {
	o.online(k)
	require.NoError(o.t, o.onAll("grep -qFf /root/replication-2027 ~postgres/.pgpass"))
	o.assertStandbysReconnect()
}

func (o routine) assertStandbysReconnect() {
	now := o.sqlOn("n1", "select now()")
	o.sqlOn("n1", "select pg_terminate_backend(pid) from pg_stat_replication")
	o.asked("n1", 0, "2 stream", `runuser -u postgres -- psql -Atc "select count(*) || ' stream' from pg_stat_replication
		where state = 'streaming' and backend_start > '`+now+`'"`)
}

func (o routine) changeSetting(k task) {
	o.withDowntime(k)
	o.assertOnAll("256MB", "show shared_buffers")
}

func (o routine) unsetSetting(k task) {
	o.online(k)
	o.assertOnAll("4MB", "show work_mem")
}

func (o routine) upgradeAgent(k task) {
	o.typeInstead("apt-get install", reinstall)
	o.online(k)
}

// upgradeMinor restarts without --pending, since the version stays. TestMinorUpgradeOfPostgreSQL has two versions.
func (o routine) upgradeMinor(k task) {
	o.typeInstead("apt-get update", "", "apt-get install --only-upgrade", reinstall, " --pending", "")
	o.withDowntime(k)
	require.NoError(o.t, o.onAll("apt-mark showhold | grep -x postgresql-15"))
}

func (o routine) upgradeSystem(k task) {
	o.typeInstead("apt-get update", "", "apt-get dist-upgrade", reinstall+" pacemaker corosync sbd")
	o.as("n3", "touch /run/old-boot")
	o.faults = map[string]func(context.Context, string) error{"rebooted": func(ctx context.Context, node string) error {
		return lab.Await(ctx, stateBound, time.Second, func(ctx context.Context) error {
			if _, err := o.Run(ctx, node, "test", "!", "-e", "/run/old-boot"); err != nil {
				return fmt.Errorf("%s has not rebooted: %w", node, err)
			}
			return o.AwaitBoot(ctx, node)
		})
	}}
	before := o.resetCount()
	gap, lost := o.c.during(k.heading, func() { o.perform(k) })
	assert.Empty(o.t, lost)
	assert.Less(o.t, gap, briefGap)
	assert.Equal(o.t, before+1, o.resetCount(), "only the reboot")
}

// leaveWithoutPrimary loses the primary's node when its leave has deleted the resource.
func (o routine) leaveWithoutPrimary(k task) {
	require.NoError(o.t, o.fault("home", "n2"))
	o.awaitHealthy()
	o.killLeaveAt("n2", "turn synchronous replication off")
	require.NoError(o.t, o.PullCord(o.ctx, "n2"))
	o.withDowntime(k)
	assert.Equal(o.t, "n1", o.c.write())
	o.as("n1", "grep ^auto "+o.PGConf()+"/start.conf; systemctl is-enabled postgresql")
}
