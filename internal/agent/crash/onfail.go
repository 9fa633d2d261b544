package crash

import (
	"strings"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/metadata"
)

// unusualOnFail is the on-fail of a role's recurring monitors, or empty if that is the default. The watcher leaves a death to such a
// monitor: all its own ways amount to a restart, also its report, to which Pacemaker does not apply a monitor's on-fail.
//
// It is taken from the CIB. A monitor's environment would not do: Pacemaker goes on with a running monitor when on-fail changes.
func unusualOnFail(ops []crm.Op, role crm.Role) string {
	for _, op := range ops {
		every, _ := crm.Interval(op.Interval)
		watches := op.Name == metadata.Monitor && every > 0 && !ocf.IsFalse(op.Enabled) && (op.Role == crm.RolePromoted) == (role == crm.RolePromoted)
		if watches && op.OnFail != "" && !strings.EqualFold(op.OnFail, "restart") {
			return op.OnFail
		}
	}
	return ""
}
