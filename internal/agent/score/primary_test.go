package score_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

// The next monitor would trust a partial read.
func TestAPartialReadIsNotRemembered(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{})
	cluster.Failing = errors.New("could not connect to the cluster")
	before := assembly.ActionState{
		Nodes: []string{"b", "c"}, Scores: map[string]int{"b": 1001, "c": 1000}, Ready: []string{"c"},
	}
	a.Remember(func(m *assembly.ActionState) { *m = before })
	_, err := a.Scores.Update(t.Context(), "b", query.Status{}, wal.History{Timeline: 2})
	assert.ErrorContains(t, err, "could not connect")
	assert.Equal(t, before.ScoreState, a.Remembered().ScoreState)
}

// attrd may have a score that is no longer in the CIB, where Pacemaker reads it.
func TestAScoreThatTheCIBHasLostIsWrittenAgain(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{})
	cluster.ScoreOf, cluster.Unstored = map[string]int{"b": 1001, "c": 1000}, "c"
	var err error
	cluster.Configuration, err = crm.ParseCIB(`<cib><configuration><nodes><node id="1" uname="b"/><node id="2" uname="c"/></nodes></configuration><status>
		<node_state id="1" uname="b"><transient_attributes id="1"><instance_attributes id="s1"><nvpair id="a" name="master-pgsqld" value="1001"/></instance_attributes></transient_attributes></node_state>
		<node_state id="2" uname="c"/></status></cib>`)
	assert.NoError(t, err)
	var m score.State
	m.Nodes, m.Verified = []string{"b", "c"}, time.Now().Add(-timing.VerifyInterval/2)
	_, err = a.Scores.Refresh(t.Context(), &m, query.Status{})
	assert.NoError(t, err)
	assert.Equal(t, "c", cluster.Unstored, "it was looked at a moment ago")
	m.Verified = time.Now().Add(-2 * timing.VerifyInterval)
	_, err = a.Scores.Refresh(t.Context(), &m, query.Status{})
	assert.NoError(t, err)
	assert.Empty(t, cluster.Unstored)
}

// Two standbys overtake each other again and again, while the primary is monitored every second. One that is no longer
// promotable still loses its score at once.
func TestTheOrderOfTheStandbysIsKeptForAWhile(t *testing.T) {
	agenttest.InBubble(func(t *testing.T) {
		a, _ := agenttest.New(nil)
		m := score.State{Scores: map[string]int{"a": 1001, "b": 1000, "c": 990}}
		swapped := map[string]int{"a": 1001, "b": 990, "c": 1000}
		give := func(wanted map[string]int) map[string]int {
			m.Scores = a.Scores.KeepOrder(&m, wanted)
			return m.Scores
		}
		first := map[string]int{"a": 1001, "b": 1000, "c": 990}
		assert.Equal(t, swapped, give(swapped), "the first time")
		assert.Equal(t, swapped, give(first))
		lost := map[string]int{"a": 1001, "b": 1000, "c": -1000}
		assert.Equal(t, lost, give(lost))
		assert.Equal(t, first, give(first))
		time.Sleep(timing.Settled.Span)
		assert.Equal(t, swapped, give(swapped))
		assert.Equal(t, map[string]int{"a": 1001}, give(map[string]int{"a": 1001}))
	})(t)
}

func TestScoresAreVerifiedOnceSoonAfterAPromotion(t *testing.T) {
	a, _ := agenttest.WithoutServer(t)
	ago := func(seconds time.Duration) time.Time { return time.Now().Add(-seconds * time.Second) }
	assert.False(t, a.Scores.VerifyDue(ago(25)))
	a.Remember(func(m *assembly.ActionState) { m.Promoted = ago(30) })
	assert.True(t, a.Scores.VerifyDue(ago(25)))
	assert.False(t, a.Scores.VerifyDue(ago(5)))
}

func TestASwitchoverEndsBeforeItsTargetIsPromotableAgain(t *testing.T) {
	lsn, mark := wal.LSN(1<<24), "c "+crm.TargetAttribute("pgsqld")
	status := query.Status{
		Standbys: []query.Standby{{ApplicationName: "c", State: "streaming", Sent: &lsn, Write: &lsn}},
	}
	for before, stays := range map[int]bool{
		election.ScoreBanned: false, election.ScoreNotConnected: false, 990: true, election.ScoreBest: true,
	} {
		a, cluster := agenttest.New(nil)
		cluster.ScoreOf, cluster.Attributes[mark] = map[string]int{"b": election.ScorePrimary, "c": before}, "true"
		_, err := a.Scores.Update(t.Context(), "b", status, wal.History{Timeline: 1})
		assert.NoError(t, err)
		assert.Equal(t, election.ScoreBest, cluster.ScoreOf["c"], before)
		assert.Equal(t, stays, cluster.Attributes[mark] != "", before)
	}
}

func TestAPromotionEndsASwitchoverToAnotherNode(t *testing.T) {
	mark := "c " + crm.TargetAttribute("pgsqld")
	for _, ago := range []time.Duration{time.Second, -time.Hour} { // the clock may have been set back
		a, cluster := agenttest.New(nil)
		cluster.ScoreOf = map[string]int{"b": election.ScorePrimary, "c": election.ScoreBanned}
		a.Remember(func(m *assembly.ActionState) { m.Promoted = time.Now().Add(-ago) })
		for monitor, stays := range []bool{false, true} {
			cluster.Attributes[mark] = "true"
			_, err := a.Scores.Update(t.Context(), "b", query.Status{}, wal.History{Timeline: 1})
			assert.NoError(t, err)
			assert.Equal(t, stays, cluster.Attributes[mark] != "", "monitor %d, promoted %s ago", monitor+1, ago)
		}
	}
}
