//go:build lab

package pages

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// Patroni's cluster becomes that of the quick start, goes to PAF and back, and returns to Patroni.
func TestMigrationOnHosts(t *testing.T) {
	r := newHosts(t, "m", lab.HostsMigrating)
	r.faults = map[string]func(context.Context, string) error{
		"packages": func(context.Context, string) error { return r.InstallPackage() }, "complete": r.completeResource,
		"slotless": func(context.Context, string) error { return r.followForth("nodes.md", "Turn the slots off") },
	}
	r.rename("init --nodes", "init --machines physical --nodes")
	fromPatroni := task{"migration.md", "From Patroni, repmgr or plain replication"}
	forth, back := r.stepsAround(fromPatroni)
	r.part("start", r.startPatroni)
	r.part("from Patroni", func() { r.clientsAt(r.Cluster("192.0.2.1")).keepsRows(fromPatroni, forth) })
	r.part("to PAF", func() {
		assert.Less(r.t, r.clientsOf(clientLogin()).keepsPrimary(task{"migration.md", "Back to PAF"}), briefGap)
		assert.NotContains(r.t, r.said, "Failed")
		r.assertOwnList()
		require.NoError(r.t, r.onAll("test ! -e /run/resource-agents/pgsqlms-pgsqld.json"))
	})
	r.part("from PAF", func() {
		k := task{"migration.md", "From PAF"}
		r.clientsOf(clientLogin()).keepsRows(k, r.stepsOf(k))
		r.assertOwnList()
	})
	r.part("leave", func() { r.typeForth(task{"leave.md", "Leave pgsqlms"}) })
	r.part("to Patroni", func() {
		r.clientsOf(clientLogin()).keepsRows(fromPatroni, back)
		r.awaitPatroni("n2")
	})
}

// assertOwnList wants the list that "Back to PAF" writes in force on all nodes.
func (r *reader) assertOwnList() {
	for _, n := range r.Nodes() {
		assert.Equal(r.t, "ANY 1 (n1, n2, n3)", r.sqlOn(n.Name, "show synchronous_standby_names"), n.Name)
	}
}

// forPatroni takes Debian's instance from its service, and configures Patroni with synchronous replication. etcd is on
// n1.
const forPatroni = `systemctl stop postgresql@15-main; echo manual >/etc/postgresql/15/main/start.conf
echo 'host replication replicator all scram-sha-256' >>/etc/postgresql/15/main/pg_hba.conf
node=$(uname -n)
cat >/etc/patroni/config.yml <<END
scope: pg
name: $node
restapi: {listen: "$node:8008", connect_address: "$node:8008"}
etcd3: {host: "192.0.2.1:2379"}
watchdog: {mode: "off"}
bootstrap: {dcs: {loop_wait: 3, synchronous_mode: true}}
postgresql:
  listen: "*:5432"
  connect_address: "$node:5432"
  use_unix_socket: true
  data_dir: /var/lib/postgresql/15/main
  config_dir: /etc/postgresql/15/main
  bin_dir: /usr/lib/postgresql/15/bin
  pgpass: /var/lib/postgresql/15-main.pgpass
  basebackup: {checkpoint: fast}
  authentication: {superuser: {username: postgres}, replication: {username: replicator, password: ` + password + `}}
  parameters: {unix_socket_directories: /var/run/postgresql}
END`

func (r *reader) startPatroni() {
	r.sqlOn("n1", "create role replicator login replication password '"+password+"'")
	require.NoError(r.t, r.onAll(forPatroni))
	r.as("n1", `printf 'ETCD_%s_CLIENT_URLS=http://192.0.2.1:2379\n' LISTEN ADVERTISE >>/etc/default/etcd
		systemctl start etcd; systemctl enable --now patroni`)
	r.asked("n1", 0, "Leader", "patronictl -c /etc/patroni/config.yml list")
	for _, node := range []string{"n2", "n3"} {
		r.as(node, "rm -r /var/lib/postgresql/15/main; systemctl enable --now patroni")
	}
	r.awaitPatroni("n1")
	_, err := r.AdmitClient()
	require.NoError(r.t, err)
}

// awaitPatroni waits until both standbys stream with Patroni's role, and one is synchronous.
func (r *reader) awaitPatroni(primary string) {
	r.answers(primary, "select array_agg(sync_state order by sync_state) from pg_stat_replication "+
		"where usename = 'replicator' and state = 'streaming' and replay_lsn is not null", "{async,sync}")
}

// completeResource first makes the cluster one as PAF's manual sets it up, which the way back to PAF has not done.
func (r *reader) completeResource(_ context.Context, node string) error {
	require.NoError(r.t, r.onAll(`cd `+r.PGConf()+`; sed -i -E '/^# (BEGIN|END) pgsqlms/d; /pgsqlms_replicator/d' *.conf
		rm /var/lib/pgsqlms/*.blocks
		echo 'host replication replicator all scram-sha-256' >>pg_hba.conf
		echo "primary_conninfo = 'host=`+r.VIP()+` user=replicator application_name=$(uname -n)'" >>postgresql.conf
		echo '*:*:*:replicator:`+password+`' >~postgres/.pgpass; systemctl reload postgresql`))
	r.answers(node, "select array_agg(usename) from pg_stat_replication", "{replicator,replicator}")
	r.as(node, `su - postgres -c 'psql -c "drop owned by pgsqlms_replicator" -c "drop role pgsqlms_replicator"'
		cibadmin --delete-all --force --xpath '//rsc_location | //nvpair[@name="resource-stickiness"]'
		pcs resource update pgsqld op monitor role=Promoted interval=15s timeout=10s \
			op monitor role=Unpromoted interval=16s timeout=10s
		crm_resource --wait`)
	r.perform(task{"setup.md", "Complete an existing resource"})
	r.answers(node, "select array_agg(usename) from pg_stat_replication", "{pgsqlms_replicator,pgsqlms_replicator}")
	for _, n := range r.Nodes() {
		r.asked(n.Name, 0, ", 0 warnings,", "pgsqlms check")
	}
	return r.await([]string{"ready", "idle"})
}
