//go:build lab

package setup

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

const initDebian = "pgsqlms init --yes --virtual-ip $VIP"

// A database that is in use becomes a cluster, on nodes where Debian's package has left a running instance each.
func TestDebianWithADatabaseInUse(t *testing.T) {
	c := newCluster(t, lab.Config{NoResources: true})
	for _, n := range c.Nodes() {
		c.run(n.Name, `rm -rf /etc/postgresql/$V /var/lib/postgresql/$V; echo 0123456789abcdefghij >/etc/corosync/authkey
			install -d -o postgres /srv/space; pg_createcluster --locale C.UTF-8 $V main --start -o wal_level=minimal -o max_wal_senders=0 -- --no-sync`)
	}
	c.run("n1", `cd /etc/postgresql/$V/main; mkdir own.d none.d; echo 'max_connections = 150' >site; echo "include '../site'" >own.d/a.conf
		touch empty.conf; echo alice >admins; echo 'host all @admins 203.0.113.0/24 md5' >>pg_hba.conf
		printf "include 'empty.conf'\ninclude_dir 'own.d'\ninclude_dir 'none.d'\n" >>postgresql.conf; chmod 600 postgresql.conf
		sql "create tablespace space location '/srv/space'"; sql "create table orders tablespace space as select 7 n"
		sql "alter system set primary_conninfo = 'host=long-gone'"; sql "alter system set log_statement = 'all'"; sql "select pg_reload_conf()"`)
	c.refusesInit()

	said := c.run("n1", initDebian)
	t.Log(said[strings.LastIndex(said, "done in"):])
	assert.Contains(t, said, "restarted once")
	assert.Contains(t, said, "log in over TCP")
	assert.Contains(t, said, "off, and they stay off")
	assert.Equal(t, "1",
		c.run("n1", "grep -c 'database system is shut down' /var/log/postgresql/postgresql-$V-main.log"))
	assert.Equal(t, "on",
		c.run("n1",
			`sql "show synchronous_standby_names"; sql "insert into orders values (8)"; sql "show wal_log_hints"`),
		"commits wait for no standby")
	c.requireIdempotent("n1", initDebian)
	c.refused("n2", initDebian, "pgsqlms join")
	c.continuesAfterTheCIBUpdate()

	c.copiesNoFilesWithoutConninfo("n2")
	c.joinsOnlyIfToldToDiscard("n2")
	c.joinsAfterAKill("n3")
	c.requireIdempotent("n2", "pgsqlms join --yes --discard-data")
	c.refused("n2", "echo wrong >/root/wrong; pgsqlms join --yes --password-file /root/wrong", "does not accept")
	c.moveTo("n3")
	assert.Equal(t, "15|150", c.run("n3", `sql "select sum(n), current_setting('max_connections') from orders"`))
	c.requireIdempotent("n1", initDebian)
	c.keepsItsSecrets()
	c.tighten()
	c.joinsAfterAReinstallation("n2")
	c.keepsWhatWasTightened("n2")
	c.restoresItsBlocks("n3", initDebian)
	c.restoresItsBlocks("n2", "pgsqlms join --yes")
}

// restoresItsBlocks has PostgreSQL read files without the blocks, and runs a command again.
func (c *cluster) restoresItsBlocks(node, command string) {
	const files = " /etc/postgresql/$V/main/postgresql.conf /etc/postgresql/$V/main/pg_hba.conf"
	const withoutTLS = "grep -hv hostnossl" // the agent writes those lines in its own time
	before := c.run(node, withoutTLS+files)
	c.run(node, "sed -i '/^# BEGIN pgsqlms/,/^# END/d'"+files+`; sql "select pg_reload_conf()"; `+command)
	assert.Equal(c.t, before, c.run(node, withoutTLS+files))
	c.await(node,
		`sql "select status from pg_stat_wal_receiver union select state from pg_stat_replication" | grep streaming`)
	c.requireIdempotent(node, command)
}

// tighten narrows the rules that init has written, and adds a keyword to primary_conninfo.
func (c *cluster) tighten() {
	for _, n := range c.Nodes() {
		c.run(n.Name, `pgsqlms join --yes --clients 192.0.2.0/24; cd /etc/postgresql/$V/main
			sed -i -e 's,samenet,10.77.0.0/25,' -e '/192.0.2.0/s/^host  all /host  app /' pg_hba.conf
			sed -i 's/keepalives_idle=10/& gssencmode=disable/' postgresql.conf; sql "select pg_reload_conf()"`)
		c.requireIdempotent(n.Name, "pgsqlms join --yes --clients 192.0.2.0/24")
	}
}

// keepsWhatWasTightened looks at a node that has copied those files, and admits a further network there.
func (c *cluster) keepsWhatWasTightened(node string) {
	rules := c.run(node, "pgsqlms join --yes --clients 192.0.2.0/24,198.51.100.0/24 >/dev/null; grep -v '^#' "+
		"/etc/postgresql/$V/main/pg_hba.conf")
	assert.NotContains(c.t, rules, "samenet")
	assert.Contains(c.t, rules, "host app all 198.51.100.0/24")
	assert.Contains(c.t, c.run(node, `sql "show primary_conninfo"`), "gssencmode=disable")
	assert.Empty(c.t, c.run(node, "find /etc/postgresql -type f -name 'p*.conf*' ! -name pg_ctl.conf -perm /077"))
	c.run(node, "runuser -u nobody -- /usr/bin/pg_isready") // Debian's wrapper cannot read postgresql.conf
}

// joinsAfterAReinstallation has Pacemaker find another instance on a node that has joined, and keep it as a standby.
func (c *cluster) joinsAfterAReinstallation(node string) {
	c.run(node, "crm_standby --update on")
	c.await(node, "crm_resource --wait; ! pgrep -x postgres")
	c.run(node, `rm -rf /etc/postgresql/$V /var/lib/postgresql/$V /srv/space/*; pg_createcluster --locale C.UTF-8 $V main -- --no-sync
		runuser -u postgres -- touch /var/lib/postgresql/$V/main/standby.signal; crm_attribute --name maintenance-mode --update true
		pg_ctlcluster $V main start; crm_standby --update off; crm_resource --refresh --resource pgsqld --node `+node+`
		crm_resource --wait; crm_attribute --name maintenance-mode --update false`)
	c.await(node, "crm_resource --locate --resource pgsqld-clone | grep "+node)
	c.refused(node, "pgsqlms join --yes", "--discard-data")
	assert.Contains(c.t, c.run(node, "pgsqlms join --yes --discard-data"), "keep Pacemaker from starting")
	assert.Equal(c.t, "15", c.run(node, `sql "select sum(n) from orders"`))
}

func (c *cluster) refusesInit() {
	before := c.fingerprint("n1")
	assert.Contains(c.t, c.run("n1", "pgsqlms init --dry-run"), "# BEGIN pgsqlms listen_addresses")
	require.Equal(c.t, before, c.fingerprint("n1"))
	c.refused("n2", "pgsqlms join --yes", "pgsqlms init")
	c.refused("n1", "pgsqlms init --yes --virtual-ip 10.77.0.200", "another machine answers")
	c.refused("n1", "pgsqlms init --yes --pgdata /srv/other", "pg_dropcluster")

	c.run("n1", "crm_attribute --name stonith-enabled --update false")
	c.refused("n1", initDebian, "fencing is off")
	c.run("n1", "crm_attribute --name stonith-enabled --update true; echo 'host mistake' "+
		">>/etc/postgresql/$V/main/pg_hba.conf")
	c.refused("n1", initDebian, "would not start again")
	c.run("n1", `sed -i /mistake/d /etc/postgresql/$V/main/pg_hba.conf; sql "alter system set `+
		`synchronous_standby_names = 'other'"`)
	c.refused("n1", initDebian+" --sync strict", "leave out --sync")
	assert.Contains(c.t, c.run("n1", initDebian+" --dry-run"), "stays yours")
	c.run("n1", `sql "alter system reset synchronous_standby_names"; sql "alter system set shared_preload_libraries `+
		`= missing"`)
	said, _ := c.try("n1", initDebian)
	assert.Regexp(c.t, `failed at step \d+, check that .*"missing"`, said)
	c.run("n1", `sql "alter system reset shared_preload_libraries"`) // so it still runs
}

// continuesAfterTheCIBUpdate leaves the role as an init does that ends before its last step.
func (c *cluster) continuesAfterTheCIBUpdate() {
	c.run("n1", `sql "drop owned by pgsqlms_replicator; drop role pgsqlms_replicator; drop schema pgsqlms cascade"`)
	c.refused("n3", "pgsqlms join --yes", "pgsqlms init, on n1")
	assert.Contains(c.t, c.run("n1", initDebian+" --output json"), `"steps_done": 2,`)
}

// copiesNoFilesWithoutConninfo has the primary lose that setting, which it does not notice.
func (c *cluster) copiesNoFilesWithoutConninfo(node string) {
	c.run("n1", `sql "alter system set primary_conninfo = ''"`)
	c.refused(node, "pgsqlms join --yes", "on n1 has no primary_conninfo")
	c.run("n1", `sql "alter system reset primary_conninfo"; sql "select pg_reload_conf()"`)
}

func (c *cluster) joinsOnlyIfToldToDiscard(node string) {
	c.run(node, `sql "create table own as select 1"`)
	c.refused(node, "pgsqlms join --yes", "an instance with user data")
	c.run(node, "touch /srv/space/own")
	c.refused(node, "pgsqlms join --yes --discard-data", "/srv/space is not empty")
	c.run(node, "rm /srv/space/own; cd /etc/postgresql/$V/main; install -d -o postgres own.d; echo 'fsync = off' "+
		">own.d/z.conf")
	c.refused(node, "pgsqlms join --yes --discard-data", "own.d/z.conf")
	assert.Contains(c.t, c.run(node, "rm /etc/postgresql/$V/main/own.d/z.conf; pgsqlms join --yes --discard-data"),
		"compare the settings")
	assert.Equal(c.t, "streaming", c.run(node, `sql "select status from pg_stat_wal_receiver"`))
}

// joinsAfterAKill kills a join when pg_basebackup has written everything, and the data look like a primary's.
func (c *cluster) joinsAfterAKill(node string) {
	c.run(node, `cd /usr/lib/postgresql/$V/bin; mv pg_basebackup real
		printf '#!/bin/sh\n%s/real "$@" && touch /tmp/cloned && exec sleep 300\n' $PWD >pg_basebackup; chmod +x pg_basebackup
		pgsqlms join --yes >/tmp/join.out 2>&1 & echo $! >/tmp/join.pid`)
	c.await(node, "test -e /tmp/cloned")
	said, _ := c.try(node, "pgsqlms join --yes")
	assert.Contains(c.t, said, "another pgsqlms init, join, adopt or leave runs")
	c.run(node, "kill -9 $(cat /tmp/join.pid); cd /usr/lib/postgresql/$V/bin; mv real pg_basebackup")
	c.await(node, "flock -n /run/pgsqlms-setup.lock true")
	assert.Contains(c.t, c.run("n1", "pgsqlms status || true"), node+": it has not joined")
	assert.Contains(c.t, c.run(node, "pgsqlms join --yes --verbose"), "what an interrupted run has left")
}

func (c *cluster) keepsItsSecrets() {
	password := c.run("n1", "sed -n 's/.*:pgsqlms_replicator://p' /var/lib/postgresql/.pgpass")
	require.Len(c.t, password, 64)
	for _, n := range c.Nodes() {
		assert.Empty(c.t,
			c.run(n.Name, "grep -rlF -e "+password+" -e 'SCRAM-SHA-256$' /var/log /var/lib/pacemaker "+
				"/var/lib/pgsqlms /etc/postgresql /tmp/join.out -s || true"))
	}
	asRole := `runuser -u postgres -- psql -qAt -h n3 -U pgsqlms_replicator postgres -c `
	assert.Equal(c.t, "off", c.run("n1", asRole+`"show is_superuser"`))
	said, code := c.try("n1", asRole+`"select pg_read_binary_file('/var/lib/postgresql/.pgpass')"`)
	assert.NotZero(c.t, code, said)
}
