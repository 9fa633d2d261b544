package standby_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/query"
)

func TestAStandbyThatDoesNotStreamConfirmsARecord(t *testing.T) {
	a, c, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b revision=2 sync=b:1:a", map[string]string{"a stored-pgsqld": "stored=5.2 unbroken=yes agent="})
	a.Host = justSavedCIB{a.Host}
	a.Wire()
	c.Record = "serial=5 timeline=1 node=b revision=3 sync=b:1:a,c"
	a.Standby.FollowRecord(t.Context(), query.Status{InRecovery: true})
	assert.Equal(t, "stored=5.3 unbroken=yes agent=", c.Attributes["a stored-pgsqld"])
}

type justSavedCIB struct{ system.Host }

func (justSavedCIB) CIBSaved() (time.Time, error) { return time.Now(), nil }
