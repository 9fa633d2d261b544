package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/wal"
)

func TestABackupIsAbandonedOnlyIfTheHistoryProvesIt(t *testing.T) {
	h := wal.History{Timeline: 5, Ancestors: []wal.Ancestor{{Timeline: 2, End: 100}, {Timeline: 3, End: 200}}}
	for at, want := range map[wal.Position]bool{
		{Timeline: 5, LSN: 900}: false, {Timeline: 3, LSN: 150}: false, {Timeline: 1, LSN: 10}: false,
		{Timeline: 3, LSN: 250}: true, {Timeline: 4, LSN: 150}: true,
	} {
		assert.Equal(t, want, isAbandoned(at, h), at)
	}
}
