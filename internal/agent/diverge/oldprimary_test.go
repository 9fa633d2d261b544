package diverge_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// besideOldPrimary is an instance whose primary_conninfo leads to a primary on timeline 1.
type besideOldPrimary struct{ system.Postgres }

func (besideOldPrimary) FirstServer(context.Context) (remote.Server, error) {
	return remote.Server{Address: "c:5432", Timeline: 1, Primary: true}, nil
}

func (besideOldPrimary) Control(context.Context) (datadir.ControlData, error) {
	return datadir.ControlData{Timeline: 1}, nil
}

func TestAHoldDoesNotRunOutBesideAnOldPrimary(t *testing.T) {
	const unchanged = "serial=3 timeline=1 node=c sync=c:1:a,b"
	for name, c := range map[string]struct {
		record  string
		failing error
		answers bool
	}{
		"it is still the primary":    {unchanged, nil, false},
		"it is being promoted again": {unchanged + " next=c:1:a,b:1@0/200", nil, false},
		"it has a successor":         {"serial=5 timeline=2 node=b from=1@0/200 sync=b:1:a,c", nil, true},
		"it may have one":            {unchanged + " next=b:1:a,c:1@0/200", nil, true},
		"the record cannot be read":  {unchanged, context.DeadlineExceeded, true},
	} {
		a, cluster, _ := agenttest.MonitoredWith(t, "a", c.record, map[string]string{})
		a.Records.StoreOrLog(t.Context(), func(s election.Stored) election.Stored { return s.Voting(nil, "b") })
		a.DB, cluster.Failing = besideOldPrimary{a.DB}, c.failing
		a.Wire()
		answers, _ := a.Divergence.MayMeetOldPrimary(t.Context())
		assert.Equal(t, c.answers, answers, name)
	}
}

// replaysUpTo has a checkpoint on timeline 1, and a minimum recovery point on timeline 2.
type replaysUpTo struct {
	besideOldPrimary
	end wal.Position
}

func (replaysUpTo) Control(context.Context) (datadir.ControlData, error) {
	return datadir.ControlData{Timeline: 1, Redo: 0x100, MinRecovery: wal.Position{Timeline: 2, LSN: 0x230}}, nil
}

func (r replaysUpTo) ReplayEnd(context.Context, datadir.ControlData, wal.Position) (wal.Position, error) {
	return r.end, nil
}

func TestAHoldGoesByTheTimelineOnWhichTheReplayEnds(t *testing.T) {
	for end, want := range map[wal.Position]bool{{Timeline: 1, LSN: 0x180}: true, {Timeline: 2, LSN: 0x230}: false} {
		a, _, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=2 node=a from=1@0/200 sync=a:1:b,c",
			map[string]string{})
		a.DB = replaysUpTo{besideOldPrimary{a.DB}, end}
		a.Wire()
		answers, _ := a.Divergence.MayMeetOldPrimary(t.Context())
		assert.Equal(t, want, answers, end)
	}
}

func TestNoStartThatMayStreamFromAnOldPrimary(t *testing.T) {
	promoted, damage := wal.Position{Timeline: 2, LSN: 0x230}, wal.Position{Timeline: 1, LSN: 0x180}
	for name, c := range map[string]struct {
		control datadir.ControlData
		end     wal.Position // of the replay
		refused bool
	}{
		"a standby on the old timeline": {datadir.ControlData{State: datadir.StateShutDownRecovery, Timeline: 1},
			damage, true},
		"a standby on the new timeline": {datadir.ControlData{State: datadir.StateShutDownRecovery, Timeline: 1,
			MinRecovery: promoted}, promoted, false},
		"the same with damaged WAL": {datadir.ControlData{State: datadir.StateShutDownRecovery, Timeline: 1,
			MinRecovery: promoted}, damage, true},
		"crashed before its own checkpoint": {datadir.ControlData{State: datadir.StateInProduction, Timeline: 1,
			MinRecovery: promoted}, promoted, false},
		"crashed with damaged WAL": {datadir.ControlData{State: datadir.StateInProduction, Timeline: 1,
			MinRecovery: promoted}, damage, true},
		"crashed after its own checkpoint": {datadir.ControlData{State: datadir.StateInProduction, Timeline: 2},
			promoted, false},
	} {
		a, _, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=2 node=a from=1@0/200 sync=a:1:b,c",
			map[string]string{})
		a.DB = replaysUpTo{besideOldPrimary{a.DB}, c.end}
		a.Wire()
		assert.Equal(t, c.refused, a.Divergence.RefuseOldPrimary(t.Context(), c.control) != nil, name)
	}
}

func TestNoStartBesideAPrimaryWhoseSuccessorIsDown(t *testing.T) {
	for next, refused := range map[string]bool{
		"": false, " next=c:1:a,b:1@0/200": false, " next=b:1:a,c:1@0/200": true,
	} {
		a, _, _ := agenttest.MonitoredWith(t, "a", "serial=4 timeline=1 node=c sync=c:1:a,b"+next, map[string]string{})
		a.DB = besideOldPrimary{a.DB}
		a.Wire()
		err := a.Divergence.RefuseOldPrimary(t.Context(), datadir.ControlData{
			State: datadir.StateShutDownRecovery, Timeline: 1,
		})
		assert.Equal(t, refused, err != nil, next)
	}
}

// besideRival is an instance on timeline 2, whose primary_conninfo leads to a primary that has begun that number later.
type besideRival struct{ system.Postgres }

func (besideRival) WALPositionOnDisk(context.Context) (datadir.WALPosition, error) {
	return datadir.WALPosition{End: wal.Position{Timeline: 2, LSN: 0x280}, Read: true}, nil
}

func (besideRival) History(t wal.Timeline) (wal.History, error) {
	return wal.History{Timeline: t, Ancestors: []wal.Ancestor{{Timeline: 1, End: 0x200}}}, nil
}

func (besideRival) AskPrimaryOffline(context.Context, datadir.WALPosition) (remote.Upstream, error) {
	return remote.Upstream{
		Address: "c:5432", Timeline: 2, History: wal.History{
			Timeline: 2, Ancestors: []wal.Ancestor{{Timeline: 1, End: 0x220}},
		},
		Compared: true, Divergence: &remote.Divergence{Left: wal.Position{Timeline: 1, LSN: 0x200}, Bytes: 0x80},
	}, nil
}

func TestNoStartBesideAPrimaryThatHasBegunTheSameTimelineElsewhere(t *testing.T) {
	a, _, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=2 node=a from=1@0/200 sync=a:1:c",
		map[string]string{})
	a.UseRequest(ocf.ParseRequest([]string{"start"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=a", "OCF_RESKEY_CRM_meta_notify_start_uname=a",
		"OCF_RESKEY_CRM_meta_notify_master_uname=c",
	}, time.Now()))
	a.DB = besideRival{a.DB}
	a.Wire()
	assert.ErrorContains(t, a.Divergence.RefuseBeforeStart(t.Context()),
		"an old primary answers at c:5432, on timeline 2")
}

func TestARecordFileThatCannotBeWrittenProvesNothing(t *testing.T) {
	for unstored, want := range map[string]bool{"": false, "no space left on device": true} {
		a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=3 timeline=1 node=c sync=c:1:a,b", map[string]string{})
		a.DB, cluster.Failing = besideOldPrimary{a.DB}, context.DeadlineExceeded
		a.Wire()
		a.Remember(func(m *assembly.ActionState) { m.Unstored = unstored })
		answers, _ := a.Divergence.MayMeetOldPrimary(t.Context())
		assert.Equal(t, want, answers, unstored)
	}
}

func TestWithoutTheRecordAStartGoesByTheStoredVotes(t *testing.T) {
	for name, c := range map[string]struct {
		votedFor, promoted string
		refused            bool
	}{
		"a vote for the record's primary":  {"c", "b", false},
		"a vote, and nobody is promoted":   {"b", "a", false},
		"a vote for its successor":         {"b", "b", true},
		"a vote for a candidate that lost": {"b", "c", false},
	} {
		a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=3 timeline=1 node=c sync=c:1:a,b", map[string]string{})
		a.Records.StoreOrLog(t.Context(), func(s election.Stored) election.Stored { return s.Voting(nil, c.votedFor) })
		a.DB, cluster.Failing, a.Req.Notify.Promoted = besideOldPrimary{a.DB}, context.DeadlineExceeded,
			[]string{c.promoted}
		a.Wire()
		err := a.Divergence.RefuseOldPrimary(t.Context(), datadir.ControlData{
			State: datadir.StateShutDownRecovery, Timeline: 1,
		})
		assert.Equal(t, c.refused, err != nil, name)
	}
}
