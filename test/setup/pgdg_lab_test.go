//go:build lab

package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/test/lab"
)

// A new instance at the paths of the PGDG's packages, behind which are Debian's programs. There is no virtual IP and no
// key of Corosync, and one node has a standby already.
func TestPGDGWithoutAnInstance(t *testing.T) {
	c := newCluster(t, lab.Config{NoResources: true})
	for _, n := range c.Nodes() {
		c.run(n.Name, `rm -rf /var/lib/postgresql/* /etc/postgresql; mkdir -p /usr/pgsql-$V/bin; ln -s /usr/lib/postgresql/$V/bin/* /usr/pgsql-$V/bin/
			cd /usr/lib/postgresql/$V/bin; mv initdb initdb.real; ln -sf $PWD/initdb.real /usr/pgsql-$V/bin/initdb
			install -d -o postgres -g postgres /var/lib/pgsql; sed -i 's,:/var/lib/postgresql:,:/var/lib/pgsql:,' /etc/passwd
			printf '%s\n' 'a:b\c d' >/root/password`)
	}
	const password = " --yes --password-file /root/password"
	c.refused("n1", "pgsqlms init --yes", "add --password-file")
	c.run("n1", "pgsqlms init --dry-run --password-file /root/password --resource second | sed -n "+
		"'/^cibadmin/,/^END/p' >/srv/shared/first.sh")
	c.run("n2", "pgsqlms init --dry-run --password-file /root/password --resource second | sed -n "+
		"'/^cibadmin/,/^END/p' >/srv/shared/second.sh")
	said, code := c.try("n2", "cibadmin --query >/tmp/cib.xml; export CIB_file=/tmp/cib.xml; sh "+
		"/srv/shared/first.sh; echo first; sh /srv/shared/second.sh >/dev/null")
	assert.NotZero(t, code, "of two nodes that run init at once, the second is refused")
	assert.Regexp(t, "^first .*schema", said)

	c.continuesAfterAFailedStart(
		"LANG=xx_XX.UTF-8 pgsqlms init --sync strict --no-slots --repair off --clients 10.77.0.200/32" + password)
	assert.Equal(t, "on|UTF8|/var/lib/pgsql/"+c.run("n1", "echo $V")+"/data",
		c.run("n1", `sql "select current_setting('data_checksums'), current_setting('server_encoding'), `+
			`current_setting('data_directory')"`))
	assert.Equal(t, "strict false off",
		c.run("n1", "for p in sync slots repair; do crm_resource -r pgsqld -g $p; done"))
	assert.NotRegexp(t, `"(pause_restore_command|repair_in_place)"`, c.run("n1", "cibadmin --query --scope resources"))

	c.refused("n2", "echo wrong >/root/wrong; pgsqlms join --yes --password-file /root/wrong",
		"password authentication failed")
	// n2 is a reporting standby, and is declared as one before it joins.
	c.run("n1", "pcs constraint location pgsqld-clone rule role=Promoted score=-INFINITY '#uname' eq n2; pcs node "+
		"attribute n2 pgsqld-nosync=true")
	c.run("n2", "pgsqlms join"+password)
	c.await("n2", "pgsqlms status | grep 'never the primary'")
	c.run("n3", `PGPASSWORD=$(cat /root/password) runuser -u postgres -- pg_basebackup -R -c fast -h n1 -U pgsqlms_replicator -D /var/lib/pgsql/$V/data
		sed -i '/^listen_addresses/d; s/^max_connections.*/max_connections = 20/' /var/lib/pgsql/$V/data/postgresql.conf`)
	assert.NotContains(t, c.run("n3", "pgsqlms join"+password), "pg_basebackup")
	c.moveTo("n3")
	assert.Equal(t, "1", c.run("n3", `sql "select count(*) from pg_hba_file_rules where address = '10.77.0.200'"`))
	c.requireIdempotent("n1", "pgsqlms join --yes")

	c.run("n1", "crm_resource --meta -r pgsqld-clone -p target-role -v Stopped; crm_resource --wait")
	c.refused("n1", "pgsqlms join --yes", "no other node is the only primary")
	assert.Contains(t,
		c.run("n1",
			"sed -i '/^# BEGIN pgsqlms/,/^# END/d' /var/lib/pgsql/$V/data/postgresql.conf; pgsqlms join --dry-run"),
		"restore listen_addresses")
}

// continuesAfterAFailedStart has Pacemaker's first start of the instance leave it shut down as a standby, and fail.
func (c *cluster) continuesAfterAFailedStart(init string) {
	c.run("n1", `cd /usr/lib/ocf/resource.d/heartbeat; mv pgsqlms /usr/sbin/pgsqlms.real; cat >pgsqlms <<END
#!/bin/sh
[ "\$1" = start ] || exec /usr/sbin/pgsqlms.real "\$@"
cd /; runuser -u postgres -- sh -c 'cd /var/lib/pgsql/$V/data; touch standby.signal; for a in start stop; do /usr/pgsql-$V/bin/pg_ctl \$a -D . -l /tmp/log; done'
exit 1
END
		chmod +x pgsqlms`)
	said, code := c.try("n1", init)
	assert.Equal(c.t, 3, code, said)
	assert.Contains(c.t, said, "start of pgsqld failed")
	c.run("n1", "crm_resource --wait; mv /usr/sbin/pgsqlms.real /usr/lib/ocf/resource.d/heartbeat/pgsqlms")
	assert.Contains(c.t, c.run("n1", init), "a promotion score")
}
