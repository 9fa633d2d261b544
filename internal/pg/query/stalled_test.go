package query

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/wal"
)

func TestAStallNeedsWaitingCommitsAndAStandbyWithoutProgress(t *testing.T) {
	report := func(waiting int, flush, replay wal.LSN) Report {
		row := StandbyReport{ApplicationName: "n2", Write: &flush, Flush: &flush, Replay: &replay}
		return Report{End: wal.Position{LSN: 100}, WaitingCommits: waiting, Standbys: []StandbyReport{row}}
	}
	stalled := Stall{Commits: 2, Standbys: []string{"n2"}}
	assert.Equal(t, stalled, StallBetween(report(2, 50, 50), report(3, 50, 50)))
	assert.Equal(t, stalled, StallBetween(report(2, 100, 50), report(2, 100, 50)), "remote_apply")
	assert.Zero(t, StallBetween(report(2, 50, 50), report(0, 50, 50)), "the wait has ended")
	assert.Empty(t, StallBetween(report(2, 50, 50), report(2, 60, 50)).Standbys, "a bulk load")
	assert.Empty(t, StallBetween(report(2, 100, 100), report(2, 100, 100)).Standbys, "it has everything")
}
