package history

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/past"
	"pgsqlms/internal/wal"
)

func TestARepairedNodeCountsOnlyWithThoseOfTheSameFork(t *testing.T) {
	at := func(lsn wal.LSN) past.Divergence { return past.Divergence{Left: wal.Position{Timeline: 5, LSN: lsn}} }
	s := Sources{Servers: []string{"n1", "n2", "n3"}, Diverged: map[string]past.Divergence{"n3": at(0x100)}}
	assert.Contains(t, s.Risk("n2", at(0x100)), "2 of the 3 nodes that run PostgreSQL have diverged (n2, n3)")
	assert.Empty(t, s.Risk("n2", at(0x200)), "n3 was promoted by hand, before the failover")
}
