//go:build realpg

package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
)

func TestRealARebuildDeletesOnlyWhatAdoptHasGivenUp(t *testing.T) {
	i := newInstance(t)
	i.Node = "a"
	i.CreateTable("t")
	var err error
	i.CIB, err = crm.ParseCIB("<cib/>")
	require.NoError(t, err)
	require.NoError(t, i.LookAtData(t.Context()))
	for found, change := range map[string]func(*joinPlanner){
		"has not given up": func(p *joinPlanner) { p.CIB.Locations = nil },
		"has not given up ": func(p *joinPlanner) {
			p.CIB.Locations = append(p.CIB.Locations, setuptest.BanOf("kept", "a"))
		},
		"does not name b": func(p *joinPlanner) { p.CIB.Properties = nil },
		"with user data":  func(p *joinPlanner) { p.source.report.System = "1" },
	} {
		p := i.joinPlanner
		p.Primitive.Clone, p.source = "db",
			source{node: "b", report: query.Report{System: p.Data.Control.SystemIdentifier}}
		p.CIB = crm.CIB{Locations: []crm.Location{setuptest.BanOf("rebuild", "a")},
			Properties: map[string]string{"pgsqlms-pgsqld": "serial=1 timeline=1 node=b"}}
		change(&p)
		require.NoError(t, p.rebuild(t.Context()))
		assert.Contains(t, setuptest.RefusalsIn(p.Plan), found)
	}
	i.Primitive.Clone, i.CIB.Locations = "db", []crm.Location{setuptest.BanOf("rebuild", "a")}
	assert.True(t, i.hasOldData())
	i.o.Rebuild, i.Cluster = true, clusterOfOne(t, "pg", "a")
	require.ErrorContains(t, i.checkStillOrdered(t.Context()), "called off")
	require.NoError(t, i.admit(t.Context()))
	assert.Regexp(t, `(?s)admin_epoch\+\+.*--delete.*rebuild-db-on-a.*--refresh`, setuptest.CommandsIn(i.Plan))
}

func TestRealJoinRecognizesDataFromBeforeARestore(t *testing.T) {
	i := newInstance(t)
	i.CreateTable("t")
	require.NoError(t, i.LookAtData(t.Context()))
	fork := i.Data.Control.Checkpoint.String()
	i.CreateTable("later")
	i.CIB.Properties = map[string]string{"pgsqlms-pgsqld": "serial=1 timeline=3 from=1@" + fork + " node=b"}
	require.NoError(t, i.LookAtData(t.Context()))
	assert.True(t, i.hasDiverged(t.Context()))
	i.CIB.Properties["pgsqlms-pgsqld"] = "serial=1 timeline=3 from=1@1/0 node=b"
	assert.False(t, i.hasDiverged(t.Context()), "it is only behind")
}
