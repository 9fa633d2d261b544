package diverge

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// The record has only timelines and LSNs, so it is not consulted if the primary has another system identifier: this
// standby cannot have left a history that it never had.
func TestAServerOfOtherDataIsNoPrimaryToCompareWith(t *testing.T) {
	assert.True(t,
		Answer{Upstream: remote.Upstream{Refusal: "database system identifier differs", Foreign: true}}.hasHistory())
	assert.False(t, Answer{Upstream: remote.Upstream{Refusal: "no pg_hba.conf entry"}}.hasHistory())
	assert.False(t,
		Answer{remote.Upstream{History: wal.History{Timeline: 1}}, errors.New("no answer in time")}.hasHistory())
	assert.True(t, Answer{Upstream: remote.Upstream{History: wal.History{Timeline: 1}}}.hasHistory())
}
