//go:build lab

package pages

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// The quick start with --require-tls. Rules are added while a node is away, and removed once it has them too.
func TestAccessRulesOnHosts(t *testing.T) {
	r := newHosts(t, "a", lab.HostsInstalled)
	r.here = strings.NewReplacer(packageOnPages, r.here.Replace(packageOnPages), "pgsqlms init",
		"pgsqlms init --require-tls", "198.51.100.0", "192.0.2.0")
	c := r.quickStart()
	logsIn := func(sslmode string) (nodes []string) {
		for _, n := range r.Nodes() {
			if _, err := r.Run(r.ctx, lab.Client, "env", "PGPASSWORD="+password, "PGSSLMODE="+sslmode, "psql", "-h",
				n.Name, "-U", "shop", "-c", "select"); err == nil {
				nodes = append(nodes, n.Name)
			}
		}
		return nodes
	}
	state := func() string { // of the primary: its postmaster and its rules
		return r.output("n1", "head -n 1 "+r.PGData()+"/postmaster.pid; cd "+r.PGConf()+
			"; ls -A; stat -c '%U %G %a' pg_hba.conf; grep -v hostnossl pg_hba.conf")
	}
	before := state()
	require.Len(t, logsIn("require"), 3)
	require.Empty(t, logsIn("disable"))
	assert.Contains(t, r.output("n3", "grep ^primary_conninfo "+r.PGConf()+"/postgresql.conf"), "sslmode=require")

	for rule, why := range map[string]string{
		"local all all reject": "lock out the agent", "host replication all all reject": "lock out replication",
		"host all all all scram": "invalid authentication",
	} {
		r.expect(step{words: []string{"n2"}, script: "pgsqlms config hba add --yes --output json '" + rule + "'",
			code: 1}, why)
	}
	r.as("n3", "pcs cluster stop")
	_, lost := c.during("add a rule", func() { r.perform(task{"configuration.md", "Change `pg_hba.conf`"}) })
	assert.Empty(t, lost)
	r.as("n3", "pcs cluster start")
	r.awaitWhole()
	assert.Len(t, logsIn("disable"), 3)

	const usual = " --yes 'hostssl shop shop 192.0.2.0/24 scram-sha-256' 'host all all 10.0.0.0/8 reject' 'host " +
		"replication barman 192.0.2.200/32 scram-sha-256'"
	r.expect(step{words: []string{"n3"}, script: "pgsqlms config hba add --before 1" + usual}, "applied on: n1, n2, n3")
	r.asked("n2", 0, "n3: applied", "pgsqlms config hba show; pgsqlms check")
	r.killAt("n2", "pgsqlms config hba remove"+usual, "is changed", 1)
	r.as("n2", "pgsqlms config hba remove --if-exists"+usual)
	for _, n := range r.Nodes() {
		assert.NotContains(t, r.output(n.Name, "cat "+r.PGConf()+"/pg_hba.conf"), "barman", n.Name)
	}

	_, lost = c.during("remove a rule", func() { r.perform(task{"configuration.md", "Remove a rule"}) })
	assert.Empty(t, lost)
	assert.Empty(t, logsIn("disable"))
	assert.Equal(t, before, state())
	assert.NotContains(t, r.output("n1", "cat "+r.PGConf()+"/pg_hba.conf"), "hostnossl replication,replication",
		"these rules require TLS by themselves")
	r.asked("n2", 0, "all is well", "pgsqlms status")
}
