package rolechanges

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/store/journal"
)

func TestARepairedNodeCountsOnlyWithThoseOfTheSameFork(t *testing.T) {
	at := func(lsn wal.LSN) journal.Divergence {
		return journal.Divergence{Left: wal.Position{Timeline: 5, LSN: lsn}}
	}
	s := Sources{Servers: []string{"n1", "n2", "n3"}, Diverged: map[string]journal.Divergence{"n3": at(0x100)}}
	assert.Contains(t, s.Risk("n2", at(0x100)), "2 of the 3 nodes that run PostgreSQL have diverged (n2, n3)")
	assert.Empty(t, s.Risk("n2", at(0x200)), "n3 was promoted by hand, before the failover")
}

// n1 was promoted by hand and rejoined. Its journal and its attribute still have the divergence at the next failover.
func TestAFailoverIsNotBlamedForAnEarlierDivergence(t *testing.T) {
	for name, c := range map[string]struct {
		lost   string
		left   wal.LSN
		atRisk bool
	}{
		"earlier":                {"?+", 0x100, false},
		"earlier, and forced":    {"?-:forced", 0x100, true},
		"after the switch point": {"?+", 0x300, true},
	} {
		r, err := election.ParseRecord(
			"serial=7 timeline=5 node=n3 from=4@0/200 sync=n3:1:n1,n2 past=5:1798772794:n2:n3:fenced:%:" + c.lost)
		require.NoError(t, err)
		s, d := clusterWith(r), journal.Divergence{Left: wal.Position{Timeline: 4, LSN: c.left}, Bytes: 8}
		s.Journal, s.Diverged = []journal.Entry{{Action: "start", Diverged: &d}}, map[string]journal.Divergence{"n1": d}
		p := s.Promotions()[0]
		assert.Equal(t, c.atRisk, p.Risk != "", name)
		assert.Equal(t, !c.atRisk, p.Lost.Settled, name)
	}
}
