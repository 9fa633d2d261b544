//go:build realpg

package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
)

func TestRealARebuildDeletesOnlyWhatAdoptHasGivenUp(t *testing.T) {
	i := withTable(t)
	require.NoError(t, i.lookAtData(t.Context()))
	for found, change := range map[string]func(*joinPlanner){
		"has not given up":  func(p *joinPlanner) { p.cib.Locations = nil },
		"has not given up ": func(p *joinPlanner) { p.cib.Locations = append(p.cib.Locations, banOf("kept", "a")) },
		"does not name b":   func(p *joinPlanner) { p.cib.Properties = nil },
		"with user data":    func(p *joinPlanner) { p.source.report.System = "1" },
	} {
		p := i.joinPlanner
		p.resource.Clone, p.source = "db", source{node: "b", report: query.Report{System: p.data.control.SystemIdentifier}}
		p.cib = crm.CIB{Locations: []crm.Location{banOf("rebuild", "a")}, Properties: map[string]string{"pgsqlms-pgsqld": "serial=1 timeline=1 node=b"}}
		change(&p)
		require.NoError(t, p.rebuild(t.Context()))
		assert.Contains(t, refusalsIn(p.Plan), found)
	}
	i.resource.Clone, i.cib.Locations = "db", []crm.Location{banOf("rebuild", "a")}
	assert.True(t, i.hasOldData())
	i.o.Rebuild, i.Cluster = true, clusterOfOne(t, "pg", "a")
	require.ErrorContains(t, i.checkStillOrdered(t.Context()), "called off")
	require.NoError(t, i.admit(t.Context()))
	assert.Regexp(t, `(?s)admin_epoch\+\+.*--delete.*rebuild-db-on-a.*--refresh`, commandsIn(i.Plan))
}

func TestRealJoinRecognizesDataFromBeforeARestore(t *testing.T) {
	i, _ := keptAfterRestore(t)
	require.NoError(t, i.lookAtData(t.Context()))
	assert.True(t, i.hasDiverged(t.Context()))
	i.cib.Properties["pgsqlms-pgsqld"] = "serial=1 timeline=3 from=1@1/0 node=b"
	assert.False(t, i.hasDiverged(t.Context()), "it is only behind")
}
