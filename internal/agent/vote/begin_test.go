package vote_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
)

// Only a planned promotion leaves the CIB alone. The old primary is a, the candidate b.
func TestWhichPromotionIsAnnouncedAtOnce(t *testing.T) {
	const moved = "promoted_uname=a,demote_uname=a"
	const stopped = moved + ",stop_uname=a"
	failDisk := func(a *agenttest.Agent) { a.Disk.(*agenttest.FakeDisk).Fail(errors.New("no space left")) }
	unguard := func(a *agenttest.Agent) { a.Conf.SyncGuard = false }
	for name, c := range map[string]struct {
		lists, end string // end is the shutdown LSN
		change     func(*agenttest.Agent)
		unaware    string // the node that has stored no vote
		need       int    // by the candidate's rule, if not 1
		lowered    string // whose score; empty if nothing is written
	}{
		"a switchover":                  {lists: moved, end: "2#500"},
		"a handover":                    {lists: stopped, end: "2#500"},
		"no shutdown LSN":               {lists: stopped, lowered: "a"},
		"one of an earlier timeline":    {lists: stopped, end: "1#200", lowered: "a"},
		"one of a later timeline":       {lists: stopped, end: "3#400", lowered: "a"},
		"the old primary has failed":    {lists: stopped + ",start_uname=a", end: "2#500", lowered: "a"},
		"Pacemaker names none":          {end: "2#500", lowered: "a"},
		"another one than the record's": {lists: "promoted_uname=c,demote_uname=c", end: "2#500", lowered: "c"},
		"too few standbys run":          {lists: moved + ",stop_uname=c", end: "2#500", need: 2, lowered: "a"},
		"enough run for two":            {lists: moved, end: "2#500", need: 2},
		"a vote is not stored":          {lists: moved, end: "2#500", unaware: "c", lowered: "a"},
		"without sync_guard":            {lists: moved, end: "2#500", change: unguard, lowered: "a"},
		"the disk fails":                {lists: moved, end: "2#500", change: failDisk, lowered: "a"},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, cluster, next := agenttest.BeforePromotion(t)
			agenttest.NextAction(a, "promote", append(strings.Split(c.lists, ","), "promote_uname=b")...)
			record, known := a.Records.Stored().Record, map[string]election.Knowledge{}
			for _, node := range []string{"a", "c"} {
				known[node] = election.Knowledge{Version: record.Version(), VotedFor: election.CandidateTerms{"b": 1}}
				cluster.Attributes[node+" lsn_location-pgsqld"] = "2#500"
				cluster.Attributes[node+" ballot-pgsqld"] = "serial=3 timeline=2 lsn=0/1F4 from=1@0/100"
				if c.end != "" {
					cluster.Attributes[node+" shutdown_lsn-pgsqld"] = c.end
				}
			}
			delete(known, c.unaware)
			next.Next[0].Rule.Need = max(c.need, 1)
			if c.change != nil {
				c.change(a)
			}
			if c.lowered != "" {
				cluster.ScoreOf[c.lowered] = election.ScorePrimary
			}
			me := candidate
			me.History, me.Serial = record.History, record.Serial
			require.NoError(t, a.Voter.DecideAndAnnounce(t.Context(), me, record, next, known))
			a.Background.Wait()
			if c.lowered == "" {
				assert.Equal(t, agenttest.RecordOfA, cluster.Record)
				assert.Equal(t, agenttest.ScoresOfA(), cluster.ScoreOf)
				assert.Equal(t, next.String(), a.Records.Stored().Record.String())
				return
			}
			assert.Equal(t, next.String(), cluster.Record)
			assert.Equal(t, election.ScorePrimary, cluster.ScoreOf["b"])
			assert.Less(t, cluster.ScoreOf[c.lowered], election.ScorePrimary)
		}))
	}
}
