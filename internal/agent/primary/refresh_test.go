package primary_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
)

// A new primary's monitor defers its work while the virtual IP starts, unless the next monitor comes late, or clients
// may be waiting for a standby in a managed list.
func TestFirstMonitorLeavesItsWorkToTheNext(t *testing.T) {
	for name, c := range map[string]struct {
		role, sync string
		interval   int
		promoted   time.Duration // ago
		defers     bool
	}{
		"just promoted":            {"Promoted", "", 1000, 100 * time.Millisecond, true},
		"promoted a while ago":     {"Promoted", "", 1000, timing.NewPrimaryWarmup, false},
		"the next one comes late":  {"Promoted", "", 10_000, 100 * time.Millisecond, false},
		"its list may have to go":  {"Promoted", "prefer", 1000, 100 * time.Millisecond, false},
		"Pacemaker does not agree": {"Unpromoted", "", 1000, 100 * time.Millisecond, false},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, _ := agenttest.New(nil)
			a.Req.Request = ocf.ParseRequest([]string{"monitor"},
				[]string{"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b",
					"OCF_RESKEY_CRM_meta_role=" + c.role, fmt.Sprintf("OCF_RESKEY_CRM_meta_interval=%d", c.interval)},
				time.Now())
			a.Conf.Sync = c.sync
			a.Remember(func(m *assembly.ActionState) { m.Promoted = time.Now().Add(-c.promoted) })
			assert.Equal(t, c.defers, a.Primary.DefersWork())
		}))
	}
}
