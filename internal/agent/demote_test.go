package agent

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/server"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
)

// monitoredAs returns a CIB in which the resource has a monitor for this role only.
func monitoredAs(role crm.Role) crm.CIB {
	return crm.CIB{
		Resources: []crm.Resource{{Name: "pgsqld", Ops: []crm.Op{{Name: "monitor", Interval: "2s", Role: role}}}},
	}
}

func TestWhichDemotionMayStartLater(t *testing.T) {
	for name, c := range map[string]struct {
		lists     []string
		monitored crm.Role
		cibErr    error
		want      bool
	}{
		"a switchover":            {[]string{"promote_uname=a"}, crm.RoleUnpromoted, nil, true},
		"nobody is promoted":      {nil, crm.RoleUnpromoted, nil, false},
		"a handover":              {[]string{"promote_uname=a", "stop_uname=b"}, crm.RoleUnpromoted, nil, false},
		"no monitor for standbys": {[]string{"promote_uname=a"}, crm.RolePromoted, nil, false},
		"the CIB cannot be read": {[]string{"promote_uname=a"}, crm.RoleUnpromoted,
			errors.New("no connection"), false},
	} {
		a, cluster := agenttest.New(nil)
		cluster.Configuration, cluster.Failing = monitoredAs(c.monitored), c.cibErr
		agenttest.NextAction(a, "demote", append(c.lists, "promoted_uname=b", "demote_uname=b")...)
		assert.Equal(t, c.want, a.Demoted.Choose(t.Context()) == server.UntilPromotion, name)
	}
}

func TestAVirtualIPDoesNotWaitForTheOldPrimarysStart(t *testing.T) {
	a, cluster := agenttest.New(nil)
	cluster.Configuration = monitoredAs(crm.RoleUnpromoted)
	cluster.Configuration.Colocations = []crm.Colocation{{Resource: "vip", With: "pgsqld", WithRole: crm.RolePromoted,
		Score: crm.Infinity}}
	agenttest.NextAction(a, "demote", "promote_uname=a", "promoted_uname=b", "demote_uname=b")
	assert.Equal(t, server.UntilMonitor, a.Demoted.Choose(t.Context()))
}

func TestWhichActionsStartADeferredStandby(t *testing.T) {
	for name, c := range map[string]struct {
		run      func(*agent, context.Context) (ocf.ExitCode, error)
		action   string // empty for a recurring monitor
		lists    []string
		launches int
		until    server.Deferral
	}{
		"a recurring monitor": {(*agent).monitor, "", nil, 1, ""},
		"a probe":             {(*agent).monitor, "monitor", nil, 0, ""},
		"reload":              {(*agent).reload, "reload", nil, 1, ""},
		"promote":             {(*agent).promote, "promote", []string{"promote_uname=b"}, 1, ""},
		"pre-demote": {(*agent).notify, "notify",
			[]string{"type=pre", "operation=demote", "demote_uname=a"}, 1, ""},
		"pre-promote": {(*agent).notify, "notify",
			[]string{"type=pre", "operation=promote", "promote_uname=c"}, 1, ""},
		"post-promote": {(*agent).notify, "notify", []string{"type=post", "operation=promote"}, 1,
			server.UntilPromotion},
		"post-promote, with a virtual IP": {(*agent).notify, "notify",
			[]string{"type=post", "operation=promote"}, 0, ""},
	} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, _ := agenttest.WithoutServer(t)
			db := a.UseDownInstance()
			require.NoError(t, a.Demoted.DeferStart(t.Context(), cmp.Or(c.until, server.UntilMonitor)))
			a.Next()
			if agenttest.NextAction(a, c.action, c.lists...); c.action == "" {
				a.UseRequest(agenttest.MonitorOf("Unpromoted", "3.16.1"))
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, _ = c.run(actionsOn(a.Parts), ctx) // the start fails
			assert.Equal(t, c.launches, db.Launches)
			assert.Equal(t, c.launches == 0, a.Demoted.Deferral() != server.NotDeferred)
		}))
	}
}

func TestWhichActionsWriteAnUnwrittenPromotion(t *testing.T) {
	for name, writes := range map[string]bool{"Promoted": true, "Unpromoted": false, "pre-demote": true} {
		t.Run(name, agenttest.InBubble(func(t *testing.T) {
			a, cluster, next := agenttest.BeforePromotion(t)
			a.Conf.DataDir, a.Conf.Host, a.Conf.Port = t.TempDir(), t.TempDir(), 5432
			a.UseInstance()
			require.True(t, a.Records.StoreUnwritten(t.Context(), next))
			a.Remember(func(m *assembly.ActionState) { m.Promoted = time.Now() })
			run := (*agent).monitor
			if a.UseRequest(agenttest.MonitorOf(name, "3.16.1")); name == "pre-demote" {
				agenttest.NextAction(a, "notify", "type=pre", "operation=demote", "promoted_uname=b", "demote_uname=b",
					"promote_uname=a")
				run = (*agent).notify
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			_, _ = run(actionsOn(a.Parts), ctx) // there is no PostgreSQL
			assert.Equal(t, writes, cluster.Record == next.String())
			assert.Equal(t, writes, cluster.ScoreOf["a"] < election.ScorePrimary)
		}))
	}
}

// watched is an instance that calls a function before each connection.
type watched struct {
	system.Postgres
	onConnect func()
}

func (db watched) Connect(ctx context.Context) (system.Conn, error) {
	db.onConnect()
	return db.Postgres.Connect(ctx)
}

func TestTheFirstMonitorLooksForAStandbyBeforeItWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, cluster, next := agenttest.BeforePromotion(t)
		a.Conf.DataDir, a.Conf.Host, a.Conf.Port = t.TempDir(), t.TempDir(), 5432
		var records []string // in the CIB, at each connection
		a.DB = watched{a.Open(a.Conf.Instance()), func() { records = append(records, cluster.Record) }}
		require.True(t, a.Records.StoreUnwritten(t.Context(), next))
		a.Remember(func(m *assembly.ActionState) { m.Promoted, m.Voters = time.Now(), []string{"b", "c"} })
		a.UseRequest(agenttest.MonitorOf("Promoted", "3.16.1"))
		a.Next()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, _ = actionsOn(a.Parts).monitor(ctx) // there is no PostgreSQL
		assert.Equal(t, []string{agenttest.RecordOfA, next.String()}, slices.Compact(records))
	})
}
