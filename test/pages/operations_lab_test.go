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

// The routine work on the quick start's cluster. The parts that need n1 as the primary come first, and the last two end
// the cluster.
func TestOperationsOnHosts(t *testing.T) {
	r := newHosts(t, "o", lab.HostsInstalled)
	h := inUse{r, r.quickStart()}
	r.healthyAfterEach([]taskTest{
		{"operations.md", "Check status", h.c.unnoticed},
		{"operations.md", "Switchover", h.withDowntime},
		{"operations.md", "Stop and start the cluster", h.stopAndStart},
		{"operations.md", "Maintenance mode", h.c.unnoticed},
		{"nodes.md", "Change the monitor intervals", h.monitors},
		{"security.md", "Replace the certificates", h.certificates},
		{"security.md", "Require TLS", h.requireTLS},
		{"security.md", "Rotate the replication password", h.rotatePassword},
		{"upgrades.md", "Upgrade pgsqlms", h.upgradeAgent},
		{"operations.md", "Take a node out of service", h.withDowntime},
		{"configuration.md", "Change a setting", h.changeSetting},
		{"configuration.md", "Show and unset", h.unsetSetting},
		{"upgrades.md", "Upgrade the system or Pacemaker", h.upgradeSystem},
	})
	leave, remove := task{"leave.md", "Leave without a primary"}, task{"install.md", "Remove"}
	r.part(leave.heading, func() { h.leaveWithoutPrimary(leave) })
	r.part(remove.heading, func() { h.removePackage(remove) })
}

func (h inUse) withDowntime(k task) { h.c.keepsRows(k, h.stepsOf(k)) }

// unnoticedSteps is unnoticed for some steps of a task.
func (h inUse) unnoticedSteps(k task, steps []step) {
	assert.Less(h.t, h.c.keepsPrimary(k, steps...), briefGap)
}

func (h inUse) assertOnAll(want, sql string) {
	h.t.Helper()
	for _, n := range h.Nodes() {
		assert.Equal(h.t, want, h.sqlOn(n.Name, sql), "on %s: %s", n.Name, sql)
	}
}

func (h inUse) stopAndStart(k task) {
	h.sqlOn("n1", "create unlogged table cache as select 7")
	h.withDowntime(k)
	assert.Equal(h.t, "7", h.sqlOn("n1", "table cache"))
	h.sqlOn("n1", "drop table cache")
}

func (h inUse) monitors(k task) {
	h.c.unnoticed(k)
	h.recommendedMonitors(k)
}

// recommendedMonitors types the task that changes the monitors, with the intervals that init sets.
func (r *reader) recommendedMonitors(k task) {
	r.rename("=5s", "=1s", "=6s", "=2s")
	r.expect(r.stepsOf(k)[0], "interval=2s")
	assert.Equal(r.t, 2, strings.Count(r.said, "monitor:"))
}

func (h inUse) certificates(k task) {
	const subject = "openssl s_client -starttls postgres -connect localhost:5432 </dev/null | openssl x509 -noout " +
		"-subject"
	require.NoError(h.t,
		h.onAll("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=rotated -out server.crt -keyout server.key"))
	h.c.unnoticed(k)
	for _, n := range h.Nodes() {
		h.asked(n.Name, 0, "rotated", subject)
	}
	h.rename("postgresql-2027/server.crt", "certs/ssl-cert-snakeoil.pem", "postgresql-2027/server.key",
		"private/ssl-cert-snakeoil.key")
	h.perform(k, h.stepsOf(k, "mkdir")...)
	assert.NotContains(h.t, h.output("n2", subject), "rotated")
}

func (h inUse) requireTLS(k task) {
	forth, back := h.stepsAround(k)
	h.unnoticedSteps(k, forth)
	h.asked("n1", 0, "all is well", "pgsqlms status")
	h.assertOnAll("host reject\nhostssl scram-sha-256",
		"select distinct type || ' ' || auth_method from pg_hba_file_rules where 'pgsqlms_replicator' = "+
			"any(user_name) and type <> 'hostnossl' order by 1")
	h.assertOnAll("t", "select current_setting('primary_conninfo') ~ 'sslmode=require'")
	require.NoError(h.t, h.onAll("grep hostssl /var/lib/pgsqlms/pgsqld.blocks"))
	h.assertStandbysReconnect()

	h.unnoticedSteps(k, back)
	h.assertOnAll("f", "select current_setting('primary_conninfo') ~ 'sslmode'")
	h.as("n2", "PGPASSWORD="+password+" psql 'host="+h.VIP()+" user=shop sslmode=disable' -c select")
}

func (h inUse) rotatePassword(k task) {
	h.c.unnoticed(k)
	require.NoError(h.t, h.onAll("grep -qFf /root/replication-2027 ~postgres/.pgpass"))
	h.assertStandbysReconnect()

	h.as("n1", "rm /root/replication-2027")
	require.ErrorContains(h.t, h.run(h.stepsOf(k)[0]), "cannot overwrite")
	h.as("n2", "grep -qFf /root/replication-2027 ~postgres/.pgpass")
}

func (h inUse) assertStandbysReconnect() {
	now := h.sqlOn("n1", "select now()")
	h.sqlOn("n1", "select pg_terminate_backend(pid) from pg_stat_replication")
	h.asked("n1", 0, "2 stream", `runuser -u postgres -- psql -Atc "select count(*) || ' stream' from pg_stat_replication
		where state = 'streaming' and backend_start > '`+now+`'"`)
}

func (h inUse) changeSetting(k task) {
	h.withDowntime(k)
	h.assertOnAll("256MB", "show shared_buffers")
}

// unsetSetting leaves its restart to upgradeMinor.
func (h inUse) unsetSetting(k task) {
	h.rename("unset work_mem", "unset work_mem shared_buffers")
	h.unnoticedSteps(k, h.stepsOf(k))
	h.asked("n1", 0, "changed settings need a restart: shared_buffers", "pgsqlms status")
	h.assertOnAll("4MB", "show work_mem")
	h.upgradeMinor(task{"upgrades.md", "Minor upgrade of PostgreSQL"}) // all is well only after its restart
}

// upgradeAgent first installs an old package, which is this one with a lower number.
func (h inUse) upgradeAgent(k task) {
	const isOld = "dpkg-query --show pgsqlms | grep -F 0.0.0+1"
	require.NoError(h.t, h.onAll("dir=$(mktemp -d); dpkg-deb --raw-extract "+packageOnPages+` $dir/old
		sed -i 's/^Version:.*/Version: 0.0.0+1/' $dir/old/DEBIAN/control; dpkg-deb -Znone --build $dir/old $dir/old.deb
		dpkg -i $dir/old.deb`))
	require.NoError(h.t, h.onAll(isOld))
	h.unnoticedSteps(k, h.stepsOf(k))
	require.NoError(h.t, h.onAll("! "+isOld))
	assert.Contains(h.t, h.output("n1", "pgsqlms --version"), strings.TrimSpace(read(h.t, "cmd/pgsqlms/VERSION")))
}

// upgradeMinor keeps the version, so only a setting is pending. TestMinorUpgradeOfPostgreSQL has two versions.
func (h inUse) upgradeMinor(k task) {
	h.rename("apt-get update", "", "apt-get install --only-upgrade", reinstall, "apt-get install", reinstall,
		"=VERSION", "=$(dpkg-query --show postgresql-15 | cut -f 2)")
	forth, back := h.stepsAround(k)
	h.unnoticedSteps(k, append(back, forth[0]))
	h.c.keepsRows(k, forth[1:])
	require.NoError(h.t, h.onAll("apt-mark showhold | grep -x postgresql-15"))
	h.assertOnAll("128MB", "show shared_buffers")
}

func (h inUse) upgradeSystem(k task) {
	h.giveRole("n2")
	h.rename("apt-get update", "", "apt-get dist-upgrade", reinstall+" pacemaker corosync sbd")
	h.as("n3", "touch /run/old-boot")
	h.faults = map[string]func(context.Context, string) error{"rebooted": func(ctx context.Context, node string) error {
		return lab.Await(ctx, stateBound, time.Second, func(ctx context.Context) error {
			if _, err := h.Run(ctx, node, "test", "!", "-e", "/run/old-boot"); err != nil {
				return fmt.Errorf("%s has not rebooted: %w", node, err)
			}
			return h.AwaitBoot(ctx, node)
		})
	}}
	before := h.resetCount()
	gap, lost := h.c.during(k.heading, func() { h.perform(k) })
	assert.Empty(h.t, lost)
	assert.Less(h.t, gap, briefGap)
	assert.Equal(h.t, before+1, h.resetCount(), "only the reboot")
}

// leaveWithoutPrimary loses the primary's node when its leave has deleted the resource.
func (h inUse) leaveWithoutPrimary(k task) {
	h.giveRole("n2")
	require.NoError(h.t, h.await([]string{"ready", "idle"}))
	h.killLeaveAt("n2", "turn synchronous replication off")
	require.NoError(h.t, h.PullCord(h.ctx, "n2"))
	before := h.resetCount()
	_, lost := h.c.during(k.heading, func() { h.perform(k) })
	assert.Empty(h.t, lost)
	assert.Equal(h.t, before, h.resetCount())
	assert.Equal(h.t, "n1", h.c.write())
	h.as("n1", "grep ^auto "+h.PGConf()+"/start.conf; systemctl is-enabled postgresql")
}

func (h inUse) removePackage(k task) {
	assert.Less(h.t, h.c.keepsPrimary(k), briefGap)
	assert.Empty(h.t, h.output("n1", "find /usr/sbin /usr/lib/ocf/resource.d/heartbeat /var/lib /var/log -maxdepth 1 "+
		"-name 'pgsqlms*' ! -name 'pgsqlms-lab*'"))
	assert.Less(h.t, h.c.keepsPrimary(task{"install.md", "Install"}), briefGap)
	h.as("n1", "pgsqlms --version")
}
