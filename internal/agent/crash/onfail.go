package crash

import (
	"strings"

	"pgsqlms/internal/crm"
)

// unusualOnFail returns the on-fail of a role's recurring monitors, or "" if that is the default. The watcher leaves a
// death to such a monitor, because all its own recoveries amount to a restart. That includes a report, to which
// Pacemaker does not apply a monitor's on-fail.
//
// The value comes from the CIB. A monitor's environment may be out of date: Pacemaker keeps a monitor running when
// on-fail changes.
func unusualOnFail(ops []crm.Op, role crm.Role) string {
	for _, op := range ops {
		if op.Monitors(role) && op.OnFail != "" && !strings.EqualFold(op.OnFail, "restart") {
			return op.OnFail
		}
	}
	return ""
}
