package crm

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWhichRoleAnOperationMonitors(t *testing.T) {
	for name, c := range map[string]struct {
		op                   Op
		promoted, unpromoted bool
	}{
		"promoted":       {Op{Name: "monitor", Interval: "1s", Role: RolePromoted}, true, false},
		"unpromoted":     {Op{Name: "monitor", Interval: "2s", Role: RoleUnpromoted, Enabled: "true"}, false, true},
		"without a role": {Op{Name: "monitor", Interval: "2s"}, false, true},
		"stopped":        {Op{Name: "monitor", Interval: "2s", Role: RoleStopped}, false, false},
		"disabled":       {Op{Name: "monitor", Interval: "2s", Enabled: "false"}, false, false},
		"a probe":        {Op{Name: "monitor", Interval: "0"}, false, false},
		"a bad interval": {Op{Name: "monitor", Interval: "often"}, false, false},
		"another action": {Op{Name: "reload", Interval: "2s"}, false, false},
	} {
		assert.Equal(t, c.promoted, c.op.Monitors(RolePromoted), name)
		assert.Equal(t, c.unpromoted, c.op.Monitors(RoleUnpromoted), name)
	}
}
