package agent

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/score"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/agent/vote"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// The primary's timeline begins at 500. A diverged standby is sent the timeline before
// up to there, and reports what it wrote itself.
func TestStandbyThatDivergedIsNotReady(t *testing.T) {
	at := func(l wal.LSN) *wal.LSN { return &l }
	cases := map[string]struct {
		row   pg.Standby
		ready bool
	}{
		"streams the primary's timeline": {pg.Standby{State: "streaming", Sent: at(600), Write: at(600)}, true},
		"catches up on it":               {pg.Standby{State: "catchup", Sent: at(501), Write: at(400)}, true},
		"diverged on the one before":     {pg.Standby{State: "streaming", Sent: at(500), Write: at(900)}, false},
		"not sent anything":              {pg.Standby{State: "streaming", Write: at(900)}, false},
		"starting":                       {pg.Standby{State: "startup", Sent: at(600), Write: at(600)}, false},
		"a base backup":                  {pg.Standby{State: "backup"}, false},
	}
	for name, c := range cases {
		assert.Equal(t, c.ready, score.Standby(c.row, 500).Ready, name)
	}
}

// What could be learned by half is not remembered: the next monitor would believe it.
func TestHalfOfWhatIsLearnedIsForgotten(t *testing.T) {
	a, cluster := newTestAgent(map[string]string{})
	cluster.failing = errors.New("could not connect to the cluster")
	before := actionState{scoreState: score.State{Nodes: []string{"b", "c"}, Scores: map[string]int{"b": 1001, "c": 1000}, Ready: []string{"c"}}}
	a.remember(func(m *actionState) { *m = before })
	_, err := a.scores.Update(t.Context(), "b", pg.Status{}, wal.History{Timeline: 2})
	assert.ErrorContains(t, err, "could not connect")
	assert.Equal(t, before, a.remembered())
}

// The attribute manager may know a score that is no longer in the CIB, where Pacemaker looks for it.
func TestAScoreThatTheCIBHasLostIsWrittenAgain(t *testing.T) {
	a, cluster := newTestAgent(map[string]string{})
	cluster.scores, cluster.unstored = map[string]int{"b": 1001, "c": 1000}, "c"
	var err error
	cluster.cib, err = crm.ParseCIB(`<cib><configuration><nodes><node id="1" uname="b"/><node id="2" uname="c"/></nodes></configuration><status>
		<node_state id="1" uname="b"><transient_attributes id="1"><instance_attributes id="s1"><nvpair id="a" name="master-pgsqld" value="1001"/></instance_attributes></transient_attributes></node_state>
		<node_state id="2" uname="c"/></status></cib>`)
	assert.NoError(t, err)
	var m score.State
	m.Nodes, m.Verified = []string{"b", "c"}, time.Now().Add(-timing.VerifyInterval/2)
	_, err = a.scores.Learn(t.Context(), &m, pg.Status{})
	assert.NoError(t, err)
	assert.Equal(t, "c", cluster.unstored, "it was looked at a moment ago")
	m.Verified = time.Now().Add(-2 * timing.VerifyInterval)
	_, err = a.scores.Learn(t.Context(), &m, pg.Status{})
	assert.NoError(t, err)
	assert.Empty(t, cluster.unstored)
}

func TestAStandbyWithoutAPrimaryHasLostScoresWrittenAgain(t *testing.T) {
	a, cluster := newTestAgent(map[string]string{})
	a.req.Request = promotedMonitor()
	cluster.scores, cluster.unstored = map[string]int{"b": 1001, "c": 1000}, "b"
	for _, c := range []struct {
		looks    int
		unstored string
	}{{0, "b"}, {a.req.MonitorsPerSettled(), ""}} {
		a.remember(func(m *actionState) { m.NotStreamingCount = c.looks })
		_, err := a.voter.Nominate(t.Context(), vote.Occasion{Patient: true, VerifyScores: a.standby.ScoresDue()})
		assert.NoError(t, err)
		assert.Equal(t, c.unstored, cluster.unstored, "after %d monitors", c.looks)
	}
}

func TestVotesAreNotTakenBackByEachMonitorOfABusyMachine(t *testing.T) {
	inBubble(func(t *testing.T) {
		a, cluster := newTestAgent(map[string]string{})
		a.remember(func(m *actionState) { m.Published = true })
		over, cancel := context.WithCancel(t.Context())
		cancel()
		cluster.failing = over.Err()
		a.ballots.CleanUp(over)
		cluster.failing = nil
		a.ballots.CleanUp(t.Context())
		assert.True(t, a.remembered().Published)
		time.Sleep(timing.VerifyInterval + time.Second)
		a.ballots.CleanUp(t.Context())
		assert.False(t, a.remembered().Published)
	})(t)
}

// What an attribute manager that does not answer keeps is taken back by a later monitor.
func TestVotesAreTakenBackUntilTheyAreGone(t *testing.T) {
	a, cluster := newTestAgent(map[string]string{})
	cluster.failing = errors.New("could not connect to attrd")
	a.remember(func(m *actionState) { m.Published, m.Nodes = true, []string{"b", "c"} })
	a.ballots.CleanUp(t.Context())
	assert.True(t, a.remembered().Published, "still to be taken back")
	cluster.failing = nil
	cluster.private["c lsn_location-pgsqld"] = "2#500"
	a.ballots.CleanUp(t.Context())
	assert.False(t, a.remembered().Published)
	assert.Empty(t, cluster.private)
}

// Two standbys that pass each other again and again, while the primary is asked every second. Who cannot be promoted any more
// loses its score at once, all the same.
func TestTheOrderOfTheStandbysIsKeptForAWhile(t *testing.T) {
	inBubble(func(t *testing.T) {
		a, _ := newTestAgent(nil)
		m := score.State{Scores: map[string]int{"a": 1001, "b": 1000, "c": 990}}
		swapped := map[string]int{"a": 1001, "b": 990, "c": 1000}
		give := func(wanted map[string]int) map[string]int {
			m.Scores = a.scores.KeepOrder(&m, wanted)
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

// What a new primary's monitor costs is left to the next one while its virtual IP is started, unless that comes late, or
// clients may wait for a standby in a list that only a monitor changes.
func TestFirstMonitorLeavesItsWorkToTheNext(t *testing.T) {
	for name, c := range map[string]struct {
		role, sync string
		interval   int
		promoted   time.Duration // ago
		leaves     bool
	}{
		"just promoted":            {"Promoted", "", 1000, 100 * time.Millisecond, true},
		"promoted a while ago":     {"Promoted", "", 1000, timing.NewPrimaryRush, false},
		"the next one comes late":  {"Promoted", "", 10_000, 100 * time.Millisecond, false},
		"its list may have to go":  {"Promoted", "prefer", 1000, 100 * time.Millisecond, false},
		"Pacemaker does not agree": {"Unpromoted", "", 1000, 100 * time.Millisecond, false},
	} {
		t.Run(name, func(t *testing.T) {
			a, _ := newTestAgent(nil)
			a.req.Request = ocf.ParseRequest([]string{"monitor"}, []string{"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b",
				"OCF_RESKEY_CRM_meta_role=" + c.role, fmt.Sprintf("OCF_RESKEY_CRM_meta_interval=%d", c.interval)}, time.Now())
			a.conf.Sync = c.sync
			a.remember(func(m *actionState) { m.Promoted = time.Now().Add(-c.promoted) })
			assert.Equal(t, c.leaves, a.primary.LeavesToNext())
		})
	}
}

func TestScoresAreVerifiedOnceSoonAfterAPromotion(t *testing.T) {
	a, _ := agentWithoutServer(t)
	ago := func(seconds time.Duration) time.Time { return time.Now().Add(-seconds * time.Second) }
	assert.False(t, a.scores.VerifyDue(ago(25)))
	a.remember(func(m *actionState) { m.Promoted = ago(30) })
	assert.True(t, a.scores.VerifyDue(ago(25)))
	assert.False(t, a.scores.VerifyDue(ago(5)))
}
