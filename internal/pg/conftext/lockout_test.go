package conftext

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestALockOutStandsAboveTheRulesForTheNodes(t *testing.T) {
	tls := []TLSRule{{Database: Replication, Role: "r", From: netip.MustParseAddr("192.0.2.2")}}
	nodes := Cluster.Text([]string{"host replication r samenet scram-sha-256"})
	before := WithTLSRules(nodes, tls)
	for _, from := range []string{"192.0.2.3", "2001:db8::3"} {
		line := LockOut{Role: "r", From: netip.MustParseAddr(from)}.Line()
		after, err := WithManagedRules(before, []string{line})
		require.NoError(t, err)
		assert.Equal(t, WithTLSRules(line+"\n"+nodes, tls), after)

		again, _ := WithManagedRules(after, []string{line})
		assert.Equal(t, after, again)
		lifted, _ := WithManagedRules(after, nil)
		assert.Equal(t, before, lifted)
	}
	_, is := AsLockOut(`host replication,all "r" 192.0.2.3/32 reject`)
	assert.False(t, is, "the administrator's")
}
