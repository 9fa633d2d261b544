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
	assert.True(t, Compared(pg.Upstream{Refusal: "database system identifier differs", Foreign: true}, nil))
	assert.False(t, Compared(pg.Upstream{Refusal: "no pg_hba.conf entry"}, nil))
	assert.False(t, Compared(pg.Upstream{History: wal.History{Timeline: 1}}, errors.New("no answer in time")))
	assert.True(t, Compared(pg.Upstream{History: wal.History{Timeline: 1}}, nil))
}
