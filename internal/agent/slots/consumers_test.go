package slots_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/logical"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/resource/topology"
	"pgsqlms/metadata"
)

// instance is the PostgreSQL of node b.
type instance struct {
	system.Postgres
	found      logical.State
	primary    logical.State
	primaryErr error
	dropped    []string
	refusal    error
	changed    []string // the slots that have got failover=true, or were advanced on the primary
}

type conn struct {
	system.Conn
	*instance
}

func (i *instance) Connect(context.Context) (system.Conn, error) {
	if i.refusal != nil {
		return nil, i.refusal
	}
	return conn{instance: i}, nil
}

func (i *instance) ConfiguredSlots(context.Context) (logical.State, error) { return i.found, nil }

func (i *instance) ChangeSetting(_ context.Context, name, value string) error {
	if name == logical.MarkName {
		i.found.Mark = query.Mark(value)
	} else {
		i.found.Setting = value
	}
	return nil
}

func (i *instance) PrimarySlots(context.Context) (logical.State, error) {
	return i.primary, i.primaryErr
}
func (c conn) Close()                                              {}
func (c conn) LogicalSlots(context.Context) (logical.State, error) { return c.found, nil }

func (c conn) ChangeSetting(ctx context.Context, name, value string) error {
	return c.instance.ChangeSetting(ctx, name, value)
}

func (conn) Authorship(context.Context, string) (query.Authorship, error) {
	return query.Authorship{Users: "off"}, nil
}

func (c conn) DropSlot(_ context.Context, name string) error {
	c.dropped = append(c.dropped, name)
	return nil
}

// newAgent returns the agent of a monitor on b. Pacemaker does not answer, and d has no PostgreSQL.
func newAgent() (*agenttest.Agent, *instance) {
	a, cluster := agenttest.New(nil)
	cluster.Failing = errors.New("no answer")
	db := &instance{found: logical.State{Version: 170007, Setting: "before"}}
	a.DB, a.Conf.Slots, a.Conf.LogicalFailoverSet = db, true, true
	a.UseRequest(agenttest.EverySecond("10000").Req.Request)
	a.Wire()
	a.Remember(func(s *assembly.ActionState) {
		s.Topology = topology.Topology{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d", OnlyVotes: true}}
	})
	return a, db
}

func TestSettingBeforeAPromotion(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*agenttest.Agent, *instance)
		want   string
	}{
		"all other nodes": {func(*agenttest.Agent, *instance) {}, "pgsqlms_a, pgsqlms_c"},
		"not asked for":   {func(a *agenttest.Agent, _ *instance) { a.Conf.LogicalFailoverSet = false }, "before"},
		"without slots":   {func(a *agenttest.Agent, _ *instance) { a.Conf.Slots = false }, "before"},
		"in settings": {func(a *agenttest.Agent, _ *instance) {
			a.Conf.Settings = logical.Setting + "=before"
		}, "before"},
		"in start_opts": {func(_ *agenttest.Agent, db *instance) { db.found.Fixed = true }, "before"},
		"PostgreSQL 16": {func(_ *agenttest.Agent, db *instance) {
			db.found.Version, db.found.Slots = 160004, []logical.Slot{{Name: "pgsqlms_c"}}
		}, "before"},
		"17.6 with one slot": {func(_ *agenttest.Agent, db *instance) {
			db.found.Version, db.found.Slots = 170006, []logical.Slot{{Name: "pgsqlms_c"}}
		}, "pgsqlms_c"},
		"17.6 without any": {func(_ *agenttest.Agent, db *instance) { db.found.Version = 170006 }, "before"},
	} {
		a, db := newAgent()
		c.change(a, db)
		a.Consumers.BeforePromotion(t.Context(), query.Status{})
		assert.Equal(t, c.want, db.found.Setting, name)
	}
}

func TestByDefaultOnlyAFailoverSlotGetsTheSettingAndAnOwnValueStays(t *testing.T) {
	const all = "pgsqlms_a, pgsqlms_c"
	slot, plain := []logical.Slot{{Name: "cdc", Failover: true}}, []logical.Slot{{Name: "cdc"}}
	for name, c := range map[string]struct {
		found logical.State
		want  string
	}{
		"a failover slot":        {logical.State{Slots: slot}, all},
		"another logical slot":   {logical.State{Slots: plain}, ""},
		"no slots for standbys":  {logical.State{Slots: slot, NoLimit: true}, ""},
		"an own value":           {logical.State{Slots: slot, Setting: "pgsqlms_a"}, "pgsqlms_a"},
		"an own value, no slot":  {logical.State{Setting: "pgsqlms_a"}, "pgsqlms_a"},
		"an own value, later":    {logical.State{Slots: slot, Setting: "pgsqlms_a", Mark: "|" + all + "|"}, "pgsqlms_a"},
		"the agent's value":      {logical.State{Slots: slot, Setting: "pgsqlms_a", Mark: "|pgsqlms_a|"}, all},
		"an interrupted change":  {logical.State{Slots: slot, Setting: "a", Mark: "|a|c|"}, all},
		"the last slot has gone": {logical.State{Setting: all, Mark: "|" + all + "|"}, ""},
	} {
		a, db := newAgent()
		a.Conf.LogicalFailover, a.Conf.LogicalFailoverSet = true, false
		db.found, db.found.Version = c.found, 170007
		a.Consumers.BeforePromotion(t.Context(), query.Status{})
		assert.Equal(t, c.found.Setting, db.found.Setting, "%s: the status rules out logical slots", name)

		a.Consumers.BeforePromotion(t.Context(), query.Status{MayCopySlots: true})
		assert.Equal(t, c.want, db.found.Setting, name)
		assert.Equal(t, c.found.IsAdministrators(), db.found.IsAdministrators(), name)
	}
}

func TestWithoutSlotsOnlyTheAgentsValueIsTakenBack(t *testing.T) {
	for mark, want := range map[query.Mark]string{"": "before", "|before|": ""} {
		a, db := newAgent()
		a.Conf.Slots, db.found.Mark = false, mark
		a.Consumers.MonitorPrimary(t.Context(), query.Status{MayCopySlots: true})
		assert.Equal(t, want, db.found.Setting)
	}
}

func TestAClosedCandidateGetsTheSettingByItsFile(t *testing.T) {
	a, db := newAgent()
	db.refusal = &pgconn.PgError{Code: "57P03"}
	a.Consumers.MonitorPrimary(t.Context(), query.Status{})
	assert.Equal(t, "before", db.found.Setting, "the files do not show who streams")
	a.Req.Action = metadata.Promote
	a.Consumers.BeforePromotion(t.Context(), query.Status{})
	assert.Equal(t, "pgsqlms_a, pgsqlms_c", db.found.Setting)
}

func TestAFormerPrimaryDropsOnlyWhatThePrimaryHas(t *testing.T) {
	own := logical.Slot{Name: "cdc", Valid: true, Failover: true}
	for name, c := range map[string]struct {
		here, there logical.Slot
		err         error
		dropped     []string
	}{
		"the primary has it":       {here: own, there: own, dropped: []string{"cdc"}},
		"the primary lacks it":     {here: own},
		"it is invalid there":      {here: own, there: logical.Slot{Name: "cdc", Failover: true}},
		"it would not be copied":   {here: own, there: logical.Slot{Name: "cdc", Valid: true}},
		"the primary is not known": {here: own, there: own, err: errors.New("no answer")},
		"made on this standby":     {here: logical.Slot{Name: "cdc", Valid: true}, there: own},
		"a copy":                   {here: logical.Slot{Name: "cdc", Failover: true, Synced: true}, there: own},
		"in use":                   {here: logical.Slot{Name: "cdc", Failover: true, Active: true}, there: own},
	} {
		a, db := newAgent()
		db.found.Slots, db.primary.Slots, db.primaryErr = []logical.Slot{c.here}, []logical.Slot{c.there}, c.err
		a.Consumers.MonitorStandby(t.Context(), query.Status{
			InRecovery: true, Receiver: &query.Receiver{Status: "streaming"},
		})
		assert.Equal(t, c.dropped, db.dropped, name)
	}
}

// The walsender of a lost node still shows "streaming".
func TestAStalledStandbyLeavesAndRejoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, db := newAgent()
		db.found.Slots = []logical.Slot{
			{Name: "pgsqlms_a", Physical: true, Valid: true, Client: "a"},
			{Name: "by_hand", Physical: true, Valid: true, Client: "c"},
		}
		monitor := func(current, onC wal.LSN) string {
			time.Sleep(3 * time.Second)
			a.Consumers.MonitorPrimary(t.Context(), query.Status{
				Current: wal.Position{LSN: current}, SynchronousStandbyNames: "ANY 1 (a, c)",
				Standbys: []query.Standby{
					{ApplicationName: "a", State: "streaming", Flush: &current},
					{ApplicationName: "c", State: "streaming", Flush: &onC},
				},
			})
			return db.found.Setting
		}
		const both = "by_hand, pgsqlms_a"
		assert.Equal(t, []string{both, both, both}, []string{monitor(10, 10), monitor(10, 10), monitor(10, 10)},
			"nothing is written")
		assert.Equal(t, []string{both, both, "pgsqlms_a"}, []string{monitor(20, 10), monitor(30, 10), monitor(40, 10)})
		assert.Equal(t, both, monitor(50, 45))
	})
}

// A node that is lost and not fenced yet may still be promoted.
func TestConsumersWaitForANodeWhoseStateIsUnknown(t *testing.T) {
	a, db := newAgent()
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.Failing, cluster.ClusterState.Nodes = nil, []crm.Node{{Name: "a", Unclean: true}, {Name: "c"}}
	a.UseRequest(ocf.ParseRequest([]string{"monitor"}, []string{"OCF_RESOURCE_INSTANCE=pgsqld"}, time.Now()))
	a.Consumers.MonitorPrimary(t.Context(), query.Status{})
	assert.Equal(t, "pgsqlms_a", db.found.Setting)
}

func TestConsumersDoNotWaitForANodeWhosePacemakerIsStopped(t *testing.T) {
	a, db := newAgent()
	db.found.Setting = "pgsqlms_a"
	cluster := a.Cluster.(*agenttest.FakeCluster)
	cluster.Failing, cluster.ClusterState.Nodes = nil, []crm.Node{
		{Name: "a", Online: true, Standby: true, Pending: true}, {Name: "c"},
	}
	a.UseRequest(ocf.ParseRequest([]string{"monitor"}, []string{"OCF_RESOURCE_INSTANCE=pgsqld"}, time.Now()))
	a.Consumers.MonitorPrimary(t.Context(), query.Status{})
	assert.Empty(t, db.found.Setting)
}

// With asynchronous replication nothing else would end the wait for a standby that needs a re-clone.
func TestConsumersDoNotWaitForAStandbyThatCannotStream(t *testing.T) {
	for status, want := range map[string]string{
		"": "pgsqlms_a",
		"does not stream yet: it replays the WAL that it was started with":                    "pgsqlms_a",
		"does not stream: database system identifier differs between the primary and standby": "",
		"does not stream, though the primary would let it":                                    "",
	} {
		a, db := newAgent()
		db.found.Setting = "pgsqlms_a"
		cluster := a.Cluster.(*agenttest.FakeCluster)
		cluster.Failing, cluster.ClusterState.Nodes = nil, []crm.Node{{Name: "a", Unclean: true}, {Name: "c"}}
		var err error
		cluster.Configuration, err = crm.ParseCIB(`<cib><configuration><nodes><node uname="a"/><node uname="b"/><node uname="c"/></nodes></configuration>
			<status><node_state uname="a"><transient_attributes><instance_attributes><nvpair name="pgsqld-status" value="` + status + `"/>
			</instance_attributes></transient_attributes></node_state></status></cib>`)
		require.NoError(t, err)
		a.UseRequest(ocf.ParseRequest([]string{"monitor"}, []string{"OCF_RESOURCE_INSTANCE=pgsqld"}, time.Now()))
		a.Consumers.MonitorPrimary(t.Context(), query.Status{})
		assert.Equal(t, want, db.found.Setting, status)
	}
}
