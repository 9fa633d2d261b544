//go:build lab

package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/test/lab"
)

// Receivers use nine of PostgreSQL's ten WAL senders, eight of them with a slot. All nodes join beside them.
func TestJoinsBesideSendersAndSlotsInUse(t *testing.T) {
	const streaming = `sql "select count(*) from pg_stat_replication where state = 'streaming'"`
	c := newCluster(t, lab.Config{NoResources: true})
	for _, n := range c.Nodes() {
		c.run(n.Name, `rm -rf /etc/postgresql/$V /var/lib/postgresql/$V; echo 0123456789abcdefghij >/etc/corosync/authkey
			pg_createcluster --locale C.UTF-8 $V main --start -- --no-sync`)
	}
	c.run("n1", `for n in $(seq 9); do
			slot=; [ $n = 9 ] || slot=--slot=$(sql "select slot_name from pg_create_physical_replication_slot('own$n')")
			install -d -o postgres /srv/wal$n
			setsid runuser -u postgres -- pg_receivewal --no-sync --directory /srv/wal$n $slot >/dev/null 2>&1 </dev/null &
		done`)
	c.await("n1", "[ $("+streaming+") = 9 ]")

	c.run("n1", initDebian)
	c.await("n1", "[ $("+streaming+") = 9 ]")
	c.run("n2", "pgsqlms join --yes")
	c.run("n3", "pgsqlms join --yes")
	c.await("n1", "[ $("+streaming+") = 11 ]")
	c.await("n1", `[ $(sql "select count(*) from pg_replication_slots where active") = 10 ]`)
	assert.Equal(t, "16|16",
		c.run("n3", `sql "select current_setting('max_wal_senders'), current_setting('max_replication_slots')"`))
}
