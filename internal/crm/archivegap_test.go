package crm

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestArchiveGapsAreOfOneResource(t *testing.T) {
	const from, to = "000000010000000000000004", "000000020000000000000009"
	cib := CIB{Properties: map[string]string{
		"pgsqlms.archive-gap-2-db": from + " " + to, "pgsqlms.archive-gap-3-db-2": "x y", "pgsqlms-db": "serial=1",
		"pgsqlms.archive-gap-4-db": "closed",
	}}
	assert.Equal(t, []ArchiveGap{{FoundOn: 2, From: from, To: to}}, cib.ArchiveGaps("db"))
	assert.Empty(t, cib.ArchiveGaps("2"))
}

func TestTheDeletionOfAResourceTakesItsGaps(t *testing.T) {
	cib, err := ParseCIB(`<cib><configuration><crm_config><cluster_property_set id="s">
		<nvpair id="own" name="pgsqlms.archive-gap-2-db" value="x y"/>
		<nvpair id="other" name="pgsqlms.archive-gap-2-db2" value="x y"/>
		</cluster_property_set></crm_config></configuration></cib>`)
	assert.NoError(t, err)
	ids := cib.DeletionOf(Resource{Name: "db"}).ids
	assert.Contains(t, ids, "own")
	assert.NotContains(t, ids, "other")
}
