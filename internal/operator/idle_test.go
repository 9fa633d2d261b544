package operator

import (
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/survey"
)

// busySurvey returns a survey in which Pacemaker stops an instance of a resource, and tools that report this for the first
// two queries.
func busySurvey(t *testing.T, resource string) (survey.Survey, *crm.Cluster) {
	t.Helper()
	w := fakeTools{t: t, dir: t.TempDir()}
	mon, err := os.ReadFile(capturePath("healthy.mon.xml"))
	require.NoError(t, err)
	busy := strings.Replace(string(mon), `<resource id="`+resource+`"`, `<resource id="`+resource+`" pending="Stopping"`, 1)
	w.write("idle", string(mon))
	w.write("busy", busy)
	w.tool("crm_mon", `if [ "$(grep -c crm_mon "$d/calls")" -le 2 ]; then cat "$d/busy"; else cat "$d/idle"; fi`)
	f := situation(t, "healthy")
	f.State, err = crm.ParseState(busy)
	require.NoError(t, err)
	require.Len(t, f.State.UnderWay(resource), 1)
	return f, crm.New(w.dir, nil)
}

// A command waits for Pacemaker's pending actions, says so once, and surveys again.
func TestCommandsWaitForPacemaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy, cluster := busySurvey(t, "pgsqld")
		var said []string
		idle := &idleWait{cluster: cluster, say: func(line string) { said = append(said, line) }}
		looks := 0
		idle.retry(t.Context(), func() (survey.Survey, bool) {
			looks++
			return busy, looks < 3 // it may be seen idle in between
		})
		require.Equal(t, 3, looks)
		require.Len(t, said, 1)
		require.Contains(t, said[0], "waits for Pacemaker, for 1 m 0 s at most: pgsqld on ")
		require.Contains(t, said[0], ": Stopping")
	})
}

func TestCommandsWaitForWhatIsInTheirWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other, cluster := busySurvey(t, "pgsql-vip")
		for name, c := range map[string]struct {
			idle    *idleWait
			refused bool
			looks   int
		}{
			"a dry run does not wait":       {nil, true, 1},
			"nothing is in the way":         {&idleWait{cluster: cluster, allResources: true}, false, 1},
			"rejoin: another resource":      {&idleWait{cluster: cluster}, true, 1},
			"the time is over":              {&idleWait{cluster: cluster, allResources: true, until: time.Now()}, true, 1},
			"it goes on until time is over": {&idleWait{cluster: crm.New(t.TempDir(), nil), allResources: true, until: time.Now().Add(time.Second)}, true, 2},
		} {
			looks := 0
			c.idle.retry(t.Context(), func() (survey.Survey, bool) {
				looks++
				return other, c.refused
			})
			require.Equal(t, c.looks, looks, name)
		}
	})
}

// status says that all is well as soon as a standby streams, which is before the primary has given it a score.
func TestASwitchoverWaitsForTheScoreOfAStandbyThatStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cluster := busySurvey(t, "pgsqld")
		f := situation(t, "healthy")
		idle := &idleWait{cluster: cluster, allResources: true, say: func(string) {}}
		require.False(t, idle.wait(t.Context(), f))
		f.CIB = cibWith(t, "healthy", `value="990"`, `value="-1000"`)
		require.True(t, planSwitchover(f, "n3").Refused)
		require.True(t, idle.wait(t.Context(), f))
	})
}

// After a failover during the wait, the role moves again only to an explicit target.
func TestSwitchoverAfterAFailover(t *testing.T) {
	plan := planSwitchover(situation(t, "healthy"), "")
	require.False(t, plan.Refused)
	plan.refuseAfterFailover(plan.From)
	require.False(t, plan.Refused)
	plan.refuseAfterFailover("")
	require.True(t, plan.Refused)
	require.Equal(t, 1, plan.Checks.Count(diagnosis.LevelError))
}

func TestIdleBound(t *testing.T) {
	r := crm.Resource{Name: "pgsqld", Ops: []crm.Op{{Name: "start", Timeout: "1h"}}}
	for pending, want := range map[string]time.Duration{crm.Starting: time.Hour, crm.Migrating: minIdleWait} {
		require.Equal(t, want, idleBound(r, []crm.Instance{{Resource: "pgsqld", Pending: pending}}))
		require.Equal(t, minIdleWait, idleBound(r, []crm.Instance{{Resource: "pgsql-vip", Pending: pending}}))
	}
}
