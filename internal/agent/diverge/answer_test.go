package diverge

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// Where the primary is one of other data the record, which knows numbers and places only, is not asked: this standby has
// not left a history that it never had.
func TestAServerOfOtherDataIsNoPrimaryToCompareWith(t *testing.T) {
	assert.True(t, Answer{Upstream: pg.Upstream{Refusal: "database system identifier differs", Foreign: true}}.hasHistory())
	assert.False(t, Answer{Upstream: pg.Upstream{Refusal: "no pg_hba.conf entry"}}.hasHistory())
	assert.False(t, Answer{pg.Upstream{History: wal.History{Timeline: 1}}, errors.New("no answer in time")}.hasHistory())
	assert.True(t, Answer{Upstream: pg.Upstream{History: wal.History{Timeline: 1}}}.hasHistory())
}
