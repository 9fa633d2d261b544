package score

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
)

func TestScoreForEveryEvent(t *testing.T) {
	const (
		keep                 = 12345 // nothing is written
		primary, best, first = election.ScorePrimary, election.ScoreBest, election.ScoreFirstStart
		held, absent         = election.ScoreSuspended, election.ScoreNotConnected
		banned, waits        = election.ScoreBanned, election.ScoreBannedSuspended
	)
	columns := [8]Current{
		unread, {primary, true}, {best, true}, {first, true}, {0, true}, {held, true}, {absent, true}, {banned, true},
	}
	always := func(s int) [8]int { return [8]int{s, s, s, s, s, s, s, s} }
	rows := map[Event][8]int{
		Promoted:          always(primary),
		PrimaryUnverified: always(primary),
		Demoted:           {keep, best, keep, keep, keep, keep, keep, keep},
		DemotedAndStopped: {keep, absent, keep, keep, keep, keep, keep, keep},
		CandidateWaits:    always(waits),
		CandidateRefused:  always(banned),
		Outvoted:          always(first),
		OutvotedAgain:     {first, first, first, banned, first, first, first, first},
		ElectionWaits:     {keep, held, held, held, held, keep, keep, keep},
		ElectionWon:       always(best),
		Nominated:         always(first),
		NominationIgnored: {keep, keep, keep, held, keep, keep, keep, keep},
		Disqualified:      {keep, absent, absent, absent, absent, keep, keep, keep},
	}
	require.Len(t, rows, int(Disqualified)+1)
	for event, row := range rows {
		for i, current := range columns {
			got, write := For(event, current)
			if !write {
				got = keep
			}
			assert.Equal(t, row[i], got, "event %d, current score %v", event, current)
		}
	}
}
