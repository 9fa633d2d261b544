package procedure

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/pg/query"
)

// A command waits for Pacemaker's pending actions, says so once, and surveys again.
func TestCommandsWaitForPacemaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		busy, cluster := commandtest.BusySurvey(t, "pgsqld")
		var said []string
		idle := &IdleWait{Cluster: cluster, Say: func(line string) { said = append(said, line) }}
		looks := 0
		idle.Retry(t.Context(), func() (survey.Survey, bool) {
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
		other, cluster := commandtest.BusySurvey(t, "pgsql-vip")
		for name, c := range map[string]struct {
			idle    *IdleWait
			refused bool
			looks   int
		}{
			"a dry run does not wait":  {nil, true, 1},
			"nothing is in the way":    {&IdleWait{Cluster: cluster, AllResources: true}, false, 1},
			"rejoin: another resource": {&IdleWait{Cluster: cluster}, true, 1},
			"the time is over": {&IdleWait{Cluster: cluster, AllResources: true, until: time.Now()}, true,
				1},
			"it goes on until time is over": {&IdleWait{Cluster: crm.New(t.TempDir(), nil), AllResources: true,
				until: time.Now().Add(time.Second)}, true, 2},
		} {
			looks := 0
			c.idle.Retry(t.Context(), func() (survey.Survey, bool) {
				looks++
				return other, c.refused
			})
			require.Equal(t, c.looks, looks, name)
		}
	})
}

func TestCommandsWaitForThePrimarysMonitorAfterAReload(t *testing.T) {
	for name, c := range map[string]struct {
		change           func(*crm.Instance, *crm.Node)
		reloading, waits bool
	}{
		"healthy":     {change: func(*crm.Instance, *crm.Node) {}},
		"reloading":   {change: func(*crm.Instance, *crm.Node) {}, reloading: true, waits: true},
		"reloaded":    {change: func(i *crm.Instance, _ *crm.Node) { i.Role = crm.RoleUnpromoted }, waits: true},
		"unmonitored": {change: func(i *crm.Instance, _ *crm.Node) { i.Role, i.Managed = crm.RoleUnpromoted, false }},
		"failed":      {change: func(i *crm.Instance, _ *crm.Node) { i.Role, i.Failed = crm.RoleUnpromoted, true }},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, cluster := commandtest.BusySurvey(t, "pgsqld")
			found := commandtest.HealthyCluster(t)
			commandtest.Change(found.State, found.PromotedNode(), c.change)
			if c.reloading {
				found.CIB = commandtest.CIBWith(t, "healthy", `rc-code="8" op-status="0"`,
					`rc-code="193" op-status="-1"`)
			}
			idle := &IdleWait{Cluster: cluster, Say: func(string) {}}
			require.Equal(t, c.waits, idle.Wait(t.Context(), found), name)
		})
	}
}

func TestCommandsWaitForAStandbyThatStreamedAtTheLastMonitor(t *testing.T) {
	// state is that of the standby's row in pg_stat_replication; empty if it has no WAL receiver
	connected := func(state string) survey.Survey {
		found := commandtest.HealthyCluster(t)
		commandtest.ChangeReport(&found, "n1", func(r *query.Report) { r.Standbys[1].State = state })
		if state == "" {
			commandtest.ChangeReport(&found, "n3", func(r *query.Report) { r.Receiver = nil })
		}
		return found
	}
	crashed, unmonitored := connected(""), connected("")
	crashed.Others["n1"] = commandtest.NoAnswer(commandtest.ErrConnRefused)
	unmonitored.State.Maintenance = true
	for name, c := range map[string]struct {
		found survey.Survey
		waits bool
	}{
		"all stream":                {connected("streaming"), false},
		"its WAL receiver restarts": {connected(""), true},
		"it has connected":          {connected("startup"), true},
		"it has nearly caught up":   {connected("catchup"), true},
		"it is far behind":          {commandtest.Situation(t, "lagging"), false},
		"the monitor has seen it":   {commandtest.Situation(t, "banned"), false},
		"the primary has crashed":   {crashed, false},
		"in maintenance mode":       {unmonitored, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, cluster := commandtest.BusySurvey(t, "pgsqld")
			idle := &IdleWait{Cluster: cluster, AllResources: true, Say: func(string) {}}
			require.Equal(t, c.waits, idle.Wait(t.Context(), c.found), name)
		})
	}
}

func TestIdleBound(t *testing.T) {
	r := crm.Resource{Name: "pgsqld", Ops: []crm.Op{{Name: "start", Timeout: "1h"}}}
	for pending, want := range map[string]time.Duration{crm.Starting: time.Hour, crm.Migrating: minIdleWait} {
		require.Equal(t, want, idleBound(r, []crm.Instance{{Resource: "pgsqld", Pending: pending}}))
		require.Equal(t, minIdleWait, idleBound(r, []crm.Instance{{Resource: "pgsql-vip", Pending: pending}}))
	}
}
