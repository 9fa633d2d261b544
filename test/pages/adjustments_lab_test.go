//go:build lab

package pages

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// Small changes to the quick start's cluster. None of them restarts PostgreSQL.
func TestAdjustmentsOnHosts(t *testing.T) {
	r := newHosts(t, "ao", lab.HostsInstalled)
	h := inUse{r, r.quickStart()}
	r.healthyAfterEach([]taskTest{
		{"fencing.md", "Change the token", h.changeToken},
		{"setup.md", "Switch to IPaddr2", h.switchToIPaddr2},
		{"setup.md", "Change the networks of the clients", h.changeClientNetworks},
		{"security.md", "Require TLS", h.keepStricterTLS},
	})
}

func (h inUse) changeToken(k task) {
	const token = "corosync-cmapctl -g runtime.config.totem.token | grep -w "
	h.c.unnoticed(k)
	require.NoError(h.t, h.onAll(token+"3650"))
	h.rename("token=3650", "token=1650")
	h.unnoticedSteps(k, h.stepsOf(k)[:1])
	require.NoError(h.t, h.onAll(token+"1650"))
}

// switchToIPaddr2 reads the history of operations, which names the agent that has really run.
func (h inUse) switchToIPaddr2(k task) {
	const history = `cibadmin --query --xpath '//node_state[@uname="n1"]//lrm_resource[@id="pgsqld-ip"]' --no-children`
	const twoRestarts = 2 * briefGap
	forth, back := h.stepsAround(k)
	assert.Less(h.t, h.c.keepsPrimary(k, forth...), twoRestarts)
	h.asked("n1", 0, `type="IPaddr2"`, history)
	h.asked("n1", 0, "all is well", "pgsqlms status")
	assert.Less(h.t, h.c.keepsPrimary(k, back...), twoRestarts)
	h.asked("n1", 0, `type="pgsqlms-ip"`, history)
}

func (h inUse) changeClientNetworks(k task) {
	const networks = "select array_agg(address order by address) from pg_hba_file_rules where netmask = '255.255.255.0'"
	awaitOnAll := func(want string) { // a standby may follow the first change after it has made the second
		for _, n := range h.Nodes() {
			h.answers(n.Name, networks, want)
		}
	}
	h.c.unnoticed(k)
	awaitOnAll("{192.0.2.0,198.51.100.0}")
	h.rename(",198.51.100.0/24", "")
	h.unnoticedSteps(k, h.stepsOf(k))
	assert.Contains(h.t, h.said, "198.51.100.0/24", "the plan names what it removes")
	awaitOnAll("{192.0.2.0}")
}

// keepStricterTLS gives n3 its own sslmode and hostssl rule. They outlast the steps, a repetition, and the way back.
func (h inUse) keepStricterTLS(k task) {
	cd := "cd " + h.PGConf() + "; "
	files := func() string { return h.output("n3", cd+"grep -hv hostnossl pg_hba.conf postgresql.conf") }
	h.as("n3", cd+`cp -p pg_hba.conf postgresql.conf /root
		sed -i "/^primary_conninfo/ s|'$| sslmode=verify-ca sslrootcert=/etc/ssl/certs/ssl-cert-snakeoil.pem'|" postgresql.conf
		sed -i '/^# BEGIN pgsqlms clients/,/^# END/ s/^host\b/hostssl/' pg_hba.conf`)
	before := files()
	forth, back := h.stepsAround(k)
	h.unnoticedSteps(k, forth)
	assert.NotContains(h.t, files(), "sslmode=require")
	require.NoError(h.t, h.run(step{words: []string{"n3"}, script: forth[1].script, code: 1}), "the copies exist")
	h.unnoticedSteps(k, back)
	assert.Equal(h.t, before, files())
	h.as("n3", cd+"cp -p /root/pg_hba.conf /root/postgresql.conf .; systemctl reload postgresql")
}
