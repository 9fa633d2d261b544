//go:build lab

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// Each secret begins with S3CRET, and is in a file or a log of the node. The report has those, and no secret.
func TestReportHoldsNoPassword(t *testing.T) {
	c := begin(t)
	node := c.before.primary
	for _, password := range []string{"S3CRET-fence-old", "S3CRET-fence"} {
		c.run(node, "crm_resource", "--resource", lab.FenceResource, "--set-parameter", "passwd",
			"--parameter-value", password)
	}
	c.run(node, "sh", "-ec", `printf '%s\n' "$2" >>"$1/pg_hba.conf"; printf '%s\n' "$3" >>"$1/postgresql.conf"`, "sh",
		c.PGConf(), `host all ldapuser samehost ldap ldapserver=localhost ldapbasedn="dc=a" ldapbinddn="cn=a" `+
			`ldapbindpasswd="S3CRET-ldap two" # S3CRET-remark`,
		"#archive_command = 'ship S3CRET-commented %p'\nrecovery_end_command = 'true S3CRET-end %r'")
	c.run(node, c.Agent(), "config", "set", "--yes", "restore_command=false S3CRET-restore %f")
	for _, statement := range []string{
		"alter system set log_statement = 'ddl'",
		"alter system set primary_conninfo = 'host=n2 password=''S3CRET-conninfo two'''",
		"alter system set archive_cleanup_command = 'true S3CRET-cleanup %r'",
		"select pg_reload_conf()",
		"create role app login\npassword\n'S3CRET-role'",
		"create extension postgres_fdw",
		"create server other foreign data wrapper postgres_fdw",
		"create user mapping for app server other options (password 'S3CRET-mapping')",
		"create subscription s connection 'postgresql://a:S3CRET-uri@n2/a' publication p with (connect = false)",
	} {
		c.sql(node, statement)
	}
	c.run(node, "sh", "-ec", `echo '*:*:*:other:S3CRET-pgpass' >>~postgres/.pgpass`)
	replication := strings.TrimSpace(c.run(node, "sh", "-ec", `grep -m 1 ":$1:" ~postgres/.pgpass | cut -d : -f 5`, "sh",
		c.ReplicationUser()))
	require.NotEmpty(t, replication)
	_, err := c.SQL(c.ctx, node, fmt.Sprintf("select 'S3CRET-pgpass S3CRET-fence %s'::int", replication))
	require.Error(t, err)
	c.settled()
	for log, secrets := range map[string][]string{
		logPacemaker: {"fence-old", "restore"},
		logPostgres:  {"conninfo", "cleanup", "end", "role", "mapping", "uri", "restore", "pgpass"},
	} {
		for _, name := range secrets {
			require.NotZero(t, c.count(node, log, "S3CRET-"+name), "%s in %s", name, log)
		}
	}

	examine := func(file string, expected map[string]string, flags ...string) {
		said := c.run(node, append([]string{c.Agent(), "report", "--file", file}, flags...)...)
		t.Log(said)
		assert.Equal(t, "600\n", c.run(node, "stat", "--format=%a", file))
		for line := range strings.Lines(said + c.run(node, "tar", "-xOf", file)) {
			assert.NotContains(t, line, "S3CRET")
			assert.NotContains(t, line, replication)
		}
		for name, text := range expected {
			assert.Contains(t, c.run(node, "tar", "-xOf", file, "--wildcards", "*/"+name), text, name)
		}
	}
	expected := map[string]string{
		"versions.txt": "(PostgreSQL)", "status.txt": lab.CloneResource, "check.txt": node,
		"explain.txt": node, "history.txt": node, "cib.xml": `name="passwd" value="********"`,
		"corosync.conf": "token: ", "postgresql.conf": "log_statement = 'ddl'", "pg_hba.conf": "ldapuser",
		"logs/agent.journal": `"action":"promote"`, "logs/pacemaker.log": "pgsqlms(", "logs/corosync.log": "[QUORUM]",
		"logs/postgresql.log": "create extension postgres_fdw", "logs/postgresql-output.log": "redirecting log output",
	}
	examine("/root/up.tar.gz", expected, "--with-user-data")

	require.NoError(t, c.eachNode(func(n lab.Node) error { return c.StopCluster(c.ctx, n.Name) }))
	expected["index.txt"], expected["logs/postgresql.log"] = "the live CIB", "database system is shut down"
	examine("/root/down.tar.gz", expected)
	assert.NotContains(t, c.run(node, "tar", "-xOf", "/root/down.tar.gz"), "create extension")

	if !t.Failed() { // no other test can use this cluster
		require.NoError(t, takeDown())
	}
}
