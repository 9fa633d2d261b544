package syncrep_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/resource/topology"
)

func TestWhereTheRecordCountsOnAMajority(t *testing.T) {
	three := topology.Topology{{Name: "a"}, {Name: "b"}, {Name: "c"}}
	for name, c := range map[string]struct {
		nodes        topology.Topology
		versionOfC   string
		flags        []string
		before, want uint64
	}{
		"three equal nodes":         {three, "1.0", nil, 0, 3},
		"one has not been seen yet": {three, "", nil, 0, 0},
		"one is away":               {three, "", nil, 3, 3},
		"one has another version":   {three, "0.9", nil, 3, 3},
		"Corosync has wait_for_all": {three, "1.0", []string{crm.FlagWaitForAll}, 3, 0},
		"two nodes":                 {three[:2], "1.0", nil, 3, 0},
		"one of the nodes only votes": {append(three[:3:3], topology.Node{Name: "d", OnlyVotes: true}),
			"1.0", nil, 3, 0},
	} {
		version := " " + crm.VersionAttribute("pgsqld")
		a, cluster, r := agenttest.MonitoredWith(t, "b", "serial=5 timeline=1 node=b revision=3 sync=b:1:a,c",
			map[string]string{"a" + version: "1.0", "b" + version: "1.0", "c" + version: c.versionOfC})
		a.Program = "1.0"
		a.Wire()
		a.Remember(func(m *assembly.ActionState) { m.Topology = c.nodes })
		cluster.QuorumState.Flags, r.Majority = c.flags, c.before
		assert.Equal(t, c.before != c.want, a.List.KeepMajority(t.Context(), &r), name)
		assert.Equal(t, c.want, r.Majority, name)
	}
}
