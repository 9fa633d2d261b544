//go:build lab

package pages

import (
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/writer"
)

// withoutVirtualIP types cloud.md on hosts whose primary is n1. They keep their Pacemaker and its watchdog, which saves
// a second setup.
func (c *clients) withoutVirtualIP() {
	r := c.r
	r.part("empty cluster", r.emptyCluster)
	c.Stop()
	r.part("setup", func() {
		r.perform(task{"cloud.md", "Set up the cluster"})
		for node, others := range map[string]string{"n1": "n2,n3", "n2": "n1,n3", "n3": "n1,n2"} {
			assert.Contains(r.t, r.sqlOn(node, "show primary_conninfo"), "host="+others+" ")
			assert.Empty(r.t, r.output(node, "ip -oneline address show to "+r.VIP()))
		}
	})
	r.part("load balancer", c.throughLoadBalancer)
	r.part("the ways back", func() {
		r.as(balancer, "systemctl stop haproxy")
		r.perform(listOfHosts)
		r.expect(step{words: []string{"n2"}, script: "pgsqlms leave --yes"}, "PostgreSQL was unavailable for")
		r.perform(listOfHosts)
	})
}

// emptyCluster takes PostgreSQL out of the cluster, and leaves data only on n1.
func (r *reader) emptyCluster() {
	r.as("n1", "pgsqlms leave --yes; systemctl disable --now pgsqlms-pgsqld-ip")
	require.NoError(r.t, r.run(step{words: []string{"n2", "n3"}, together: true,
		script: "pgsqlms leave --yes; pg_dropcluster --stop 15 main; pg_createcluster --locale C.UTF-8 --start 15 main"}))
}

// throughLoadBalancer has HAProxy stand in for the provider's load balancer, which the first three steps set up.
func (c *clients) throughLoadBalancer() {
	r, k := c.r, task{"cloud.md", "A load balancer"}
	r.perform(healthChecks)
	r.perform(haproxySetup)
	r.rename("host=lb.example.com", "host="+balancer+" port=5000")

	config := c.config
	config.Address = haproxyAddress
	w, err := writer.Start(config)
	require.NoError(r.t, err)
	defer w.Stop()
	balanced := &clients{Writer: w, r: r, config: config}
	require.Equal(r.t, "n1", balanced.write())
	r.asked("n3", 0, "", "pgsqlms switchover --dry-run n2")
	balanced.keepsRows(k, r.stepsOf(k))
	assert.Equal(r.t, "n2", balanced.write())
	assert.Empty(r.t, balanced.lostRows(c.History()), "the rows from before the setup")
	require.NoError(r.t, r.await([]string{"streams n1 n3", "candidate n1 n3", "idle"}))
}
