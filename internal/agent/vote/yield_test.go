package vote_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/runner"
)

// slowStandby is an instance that takes a while to say where its WAL ends.
type slowStandby struct {
	system.Postgres
	takes   time.Duration
	history wal.History
}

func (s slowStandby) WALPosition(ctx context.Context) (datadir.WALPosition, error) {
	return datadir.WALPosition{End: candidate.Position, Complete: true}, runner.Pause(ctx, s.takes)
}

func (s slowStandby) History(wal.Timeline) (wal.History, error) { return s.history, nil }

func (slowStandby) Recovers() (bool, error) { return false, nil }

// lateVoter is a cluster in which the attributes of c appear at a given time.
type lateVoter struct {
	*agenttest.FakeCluster
	at time.Time
}

func (c lateVoter) PrivateOfAll(ctx context.Context, name string) (map[string]string, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	values, err := c.FakeCluster.PrivateOfAll(ctx, name)
	if time.Now().Before(c.at) {
		delete(values, "c")
	}
	return values, err
}

// The candidate is b, and c has more WAL.
func TestWhatTheCandidateDoesBeforeItsPromotion(t *testing.T) {
	for name, c := range map[string]struct {
		own, other     time.Duration // how long each vote takes
		hangs          bool
		yields, banned bool
	}{
		"the other vote is there":   {yields: true},
		"it comes under load":       {other: 700 * time.Millisecond, yields: true},
		"it comes after this one's": {other: time.Hour},
		"attrd hangs":               {hangs: true, banned: true},
		"only the instance hangs":   {own: time.Hour},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, cluster, next := agenttest.BeforePromotion(t)
			var err error
			cluster.Configuration, err = crm.ParseCIB(`<cib have-quorum="1"><configuration><resources>
				<clone id="pgsqld-clone"><primitive id="pgsqld" type="pgsqlms"/></clone></resources></configuration></cib>`)
			require.NoError(t, err)
			cluster.Attributes["c lsn_location-pgsqld"] = "2#600"
			cluster.Attributes["c ballot-pgsqld"] = "serial=3 timeline=2 lsn=0/258 from=1@0/100"
			cluster.Hanging = c.hangs
			a.DB, a.Cluster = slowStandby{a.DB, c.own, next.History}, lateVoter{cluster, time.Now().Add(c.other)}
			a.Wire()
			agenttest.NextAction(a, "notify", "promoted_uname=a", "unpromoted_uname=b c", "demote_uname=a",
				"stop_uname=a", "promote_uname=b")
			a.Req.Deadline = time.Now().Add(time.Minute)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute/2)
			defer cancel()

			err = a.Voter.YieldToBetterCandidate(ctx)
			assert.Equal(t, c.hangs || c.own > 0, err != nil, err)
			assert.Equal(t, c.yields, cluster.ScoreOf["c"] > cluster.ScoreOf["b"] &&
				cluster.ScoreOf["c"] >= election.ScoreBest)
			assert.Equal(t, c.banned, cluster.PromotionBan != "")
		}))
	}
}
