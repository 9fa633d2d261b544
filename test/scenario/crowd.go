package scenario

import (
	"context"
	"time"

	"pgsqlms/internal/commands/shared/writer"
)

// CrowdResult is what the connections of Runner.Crowd saw from the fault on.
type CrowdResult struct {
	Gap         writer.Gap    // the longest of any connection; open if one hangs
	First, Last time.Duration // the earliest and the latest end of a connection's gap, on the history's clock
	Errors      int           // attempts that were not acknowledged
}

// measureCrowd waits until the last connection writes again, and ends them all.
func measureCrowd(ctx context.Context, crowd writer.Crowd, fault time.Time) CrowdResult {
	hangs := crowd.AwaitRecovery(ctx) != nil
	end := time.Now()
	result := crowdResultOf(crowd.Stop(), fault, end)
	result.Gap.Open = hangs
	return result
}

// crowdResultOf leaves out the errors after the end, which come from stopping the connections.
func crowdResultOf(histories []writer.History, fault, end time.Time) CrowdResult {
	result := CrowdResult{Gap: writer.LongestGap(histories, fault)}
	for i, h := range histories {
		back := writer.WriteGap(h, h.At(fault)).To
		if result.Last = max(result.Last, back); i == 0 || back < result.First {
			result.First = back
		}
		for _, a := range h.Attempts {
			if a.Kind != writer.Acknowledged && a.Answered >= h.At(fault) && a.Answered < h.At(end) {
				result.Errors++
			}
		}
	}
	return result
}
