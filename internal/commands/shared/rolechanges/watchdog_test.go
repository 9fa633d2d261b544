package rolechanges

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/crm"
)

func TestTimeWithoutQuorumIsNoWaitForTheWatchdog(t *testing.T) {
	s := Sources{CIB: crm.CIB{Properties: map[string]string{"have-watchdog": "true", "stonith-watchdog-timeout": "20"}}}
	end := time.Now()
	fencing := s.withWatchdog(Step{Kind: KindFencing, Node: "n1", From: end.Add(-time.Minute), To: end})
	assert.Equal(t, 20*time.Second, fencing.To.Sub(fencing.From))
}
