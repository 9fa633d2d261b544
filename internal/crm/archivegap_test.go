package crm

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestArchiveGapsAreOfOneResource(t *testing.T) {
	const from, to = "000000010000000000000004", "000000020000000000000009"
	cib := CIB{Properties: map[string]string{
		"pgsqlms.archive-gap-2-db": from + " " + to, "pgsqlms.archive-gap-3-db-2": "x y", "pgsqlms-db": "serial=1",
	}}
	assert.Equal(t, []ArchiveGap{{FoundOn: 2, From: from, To: to}}, cib.ArchiveGaps("db"))
	assert.Empty(t, cib.ArchiveGaps("2"))
}
