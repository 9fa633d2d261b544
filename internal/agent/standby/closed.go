package standby

import (
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// ClosedWarning returns the status of a standby that accepts no connections, and nothing for any other instance.
func ClosedWarning(status query.Status) string {
	switch status.Closed {
	case datadir.LacksSnapshot:
		return election.StatusClosed.Text(
			" until a transaction with more than 64 subtransactions has ended on the primary, or this standby is " +
				"promoted")
	case datadir.Inconsistent:
		return election.StatusInconsistent.Text(
			": it accepts no connections and cannot be promoted until a primary has sent it more WAL")
	default:
		return ""
	}
}
