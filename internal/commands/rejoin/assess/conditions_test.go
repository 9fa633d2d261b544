package assess

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/remote"
)

// The server at the primary's address does not list this node. If it is a standby, commits may still wait for the node.
func TestOnlyAPrimaryProvesThatNoCommitWaits(t *testing.T) {
	for name, c := range map[string]struct {
		standby bool
		rule    string
		want    []diagnosis.Level
	}{
		"a primary":                          {false, "a:1:b", nil},
		"a standby, and the record lists b":  {true, "a:1:b", []diagnosis.Level{diagnosis.LevelError}},
		"a standby, and the record does not": {true, "a:0", []diagnosis.Level{diagnosis.LevelWarning}},
	} {
		t.Run(name, func(t *testing.T) {
			s := survey.Survey{Node: "b", Resource: crm.Resource{Name: "pgsqld"}}
			s.CIB.Properties = map[string]string{
				crm.PropertyName("pgsqld"): "serial=3 timeline=2 node=a from=1@0/100 sync=" + c.rule,
			}
			s.ByAddress.Report.InRecovery = c.standby
			j := checker{
				Diagnosis: diagnosis.Of(s), Facts: &Facts{Survey: s}, Rejoin: &Rejoin{},
			}
			j.Source, j.streaming = "a", true
			j.commits()
			var levels []diagnosis.Level
			for _, found := range j.Cases {
				assert.EqualValues(t, "commits-unknown", found.Code)
				levels = append(levels, found.Level)
			}
			assert.Equal(t, c.want, levels)
		})
	}
}

func TestARejoinAtAStandbySiteRisksCommits(t *testing.T) {
	cib, err := crm.ParseCIB(`<cib><configuration><constraints><rsc_location id="` + crm.SiteBanID("pgsqld-clone") +
		`" rsc="pgsqld-clone"><rule><expression ` +
		`value="far"/></rule></rsc_location></constraints></configuration></cib>`)
	require.NoError(t, err)
	s := survey.Survey{CIB: cib, Resource: crm.Resource{Name: "pgsqld", Clone: "pgsqld-clone"}}
	j := checker{
		Diagnosis: diagnosis.Of(s), Facts: &Facts{Survey: s}, Rejoin: &Rejoin{},
	}
	j.diverged = &remote.Divergence{}
	j.risk()
	require.Equal(t, diagnosis.SiteRisk, j.Risk)
}

func TestNoCodeOfARejoinIsThatOfAnotherCondition(t *testing.T) {
	seen := map[diagnosis.Code]bool{}
	for _, c := range append(slices.Concat(diagnosis.Own{}.WithShared()...), new(checker).conditions()...) {
		require.False(t, seen[c.Code], c.Code)
		seen[c.Code] = true
	}
}
