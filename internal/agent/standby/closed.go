package standby

import (
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg"
)

// ClosedWarning returns the status of a standby that accepts no connections, and nothing for any other instance.
func ClosedWarning(status pg.Status) string {
	switch status.Closed {
	case pg.LacksSnapshot:
		return election.StatusClosed.Text(
			" until a transaction with more than 64 subtransactions has ended on the primary, or this standby is promoted")
	case pg.Inconsistent:
		return election.StatusInconsistent.Text(": it accepts no connections and cannot be promoted until a primary has sent it more WAL")
	default:
		return ""
	}
}
