package check

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
)

// surveyOf returns the survey of a cluster with the resource p, and further parts of a CIB.
func surveyOf(t *testing.T, properties, resources string) survey.Survey {
	cib, err := crm.ParseCIB(`<cib><configuration><crm_config><cluster_property_set id="s">` + properties +
		`</cluster_property_set></crm_config><resources><clone id="c"><primitive id="p" type="pgsqlms"/></clone>` +
		resources + `</resources></configuration></cib>`)
	require.NoError(t, err)
	return survey.Survey{CIB: cib, Resource: cib.Resources[0]}
}

func TestAVirtualIPWithoutItsColocationIsAnError(t *testing.T) {
	s := surveyOf(t, "", `<primitive id="p-ip" type="`+crm.AddressType+`"/>`)
	found := ViewOf(Facts{Survey: s}).Findings
	assert.Contains(t, found, diagnosis.Finding{
		Check: "virtual IP", Level: diagnosis.LevelError, Found: "p-ip lacks the colocation with the primary",
		Expected: "that constraint: without it, the address can run on a standby", ToDo: "on the primary: pgsqlms init",
	})
}

func TestAStoredPoolThatDoesNotAnswerIsAWarning(t *testing.T) {
	dir := t.TempDir()
	s := surveyOf(t, `<nvpair name="`+crm.PoolsProperty("p")+`" value='["host=`+dir+` port=6432 user=admin"]'/>`, "")
	found := ViewOf(gather(t.Context(), crm.New(dir, nil), s, "v1", []string{"HOME=" + dir})).Findings
	found = slices.DeleteFunc(found, func(f diagnosis.Finding) bool { return f.Check != "pool" })
	require.Len(t, found, 1)
	assert.Equal(t, diagnosis.LevelWarning, found[0].Level)
	assert.Contains(t, found[0].ToDo, "check that PgBouncer runs")
}
