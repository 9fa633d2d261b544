package settings

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/conftext"
)

func TestOnlyWholeRulesWithoutSecretsAreStored(t *testing.T) {
	for _, text := range []string{
		"host all all all ldap ldapbindpasswd=hunter2", `host all all all radius "radius"secrets=hunter2`,
		"host all all all ldap ldapurl=ldap://me:hunter2@a/",
		"host", "include a b c", "host all a,@b all md5", "local a a peer\nlocal all all trust",
		"local a a peer; local all all trust",
		"local a a peer # b", `local a a peer \ `, `local a a "peer`,
	} {
		_, err := ParseRules([]string{text})
		require.Error(t, err, text)
		assert.NotContains(t, err.Error(), "hunter2")
	}
	rules, err := ParseRules([]string{" host\ta, b  \"it's  me\" all password", "local a a peer"})
	require.NoError(t, err)
	stored, err := Parse(List{}.WithAccessRules(rules).String())
	require.NoError(t, err)
	rules, err = stored.AccessRules()
	require.NoError(t, err)
	assert.Equal(t, []string{`host a,b "it's  me" all password`, "local a a peer"}, rules)
}

func TestNoRuleLocksTheClusterOut(t *testing.T) {
	const local = "local all postgres peer\n"
	const nodes = "host replication rep samehost reject\nhost replication,postgres rep samenet scram-sha-256\n"
	const byHand, byInit = local + nodes, "# BEGIN pgsqlms\n" + nodes + "# END pgsqlms\n" + local
	entries := func(text string) (all []conftext.Entry) {
		for _, r := range conftext.Rules(text) {
			all = append(all, conftext.Entry{Rule: r})
		}
		return all
	}
	from := func(node, address string) conftext.Login {
		return conftext.Login{
			Role: "rep", Database: "postgres", Host: node, Address: netip.MustParseAddr(address),
			Server: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/24")}, TLS: true,
		}
	}
	for _, c := range []struct{ file, rules, refusal string }{
		{byInit, "host all all 10.0.0.0/8 reject", ""},
		{byInit, "host replication all 0.0.0.0/0 reject", "another site"},
		{byInit, "local all all scram-sha-256", "the agent"},
		{byInit, "local all +staff reject", "the agent"},
		{byInit, `local sameuser post"gres" peer map=a`, "the agent"},
		{byInit, "local all postgres peer;local all all scram-sha-256", ""},
		{byHand, "hostssl shop shop all cert;host replication barman all md5;host all all 10.0.0.7/32 " +
			"reject;hostnossl all all all reject", ""},
		{byHand, "host all all all scram-sha-256", ""},
		{byHand, "host all all 10.0.0.0 255.0.0.0 reject", "pg_rewind"},
		{byHand, "hostssl replication rep 10.0.0.2/32 cert", "replication from n2"},
		{byHand, "host replication all .example.com reject", "replication from n2"},
		{byHand, "host replication all all scram-sha-256", "from itself"},
		{nodes, "local a a peer", "admits the agent"},
		{local + "host replication all 127.0.0.1/32 md5\n", "local a a peer", "admits the standbys"},
		{local + "hostnossl replication rep all md5\n", "hostnossl replication all all reject", "replication from n2"},
		{conftext.Managed.Text([]string{"host replication +nodes all md5"}) + local, "local a a peer",
			"no rule would admit replication"},
	} {
		after, err := conftext.WithManagedRules(c.file, strings.Split(c.rules, ";"))
		require.NoError(t, err)
		err = loginGuard{
			before: entries(c.file), after: entries(after), ssl: true,
			agent: []conftext.Login{{Role: "postgres", Database: "postgres"}}, nodes: []conftext.Login{
				from("n1", "10.0.0.1"), from("n2", "10.0.0.2"),
			},
		}.check()
		if c.refusal == "" {
			assert.NoError(t, err, c.rules)
		} else {
			assert.ErrorContains(t, err, c.refusal, c.rules)
		}
	}
}
