package diverge_test

import (
	"cmp"
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/remote"
	"pgsqlms/internal/pg/wal"
)

// stoppedOnTimeline1 is an instance whose primary_conninfo leads to n2, which has left timeline 1 at 0/200.
type stoppedOnTimeline1 struct {
	system.Postgres
	end         wal.LSN
	primaryRuns bool
}

func (s stoppedOnTimeline1) WALPositionOnDisk(context.Context) (datadir.WALPosition, error) {
	end := wal.Position{Timeline: 1, LSN: s.end}
	return datadir.WALPosition{End: end, Replayed: end, Read: true}, nil
}

func (stoppedOnTimeline1) History(t wal.Timeline) (wal.History, error) {
	return wal.History{Timeline: t}, nil
}

func (s stoppedOnTimeline1) FirstServer(context.Context) (remote.Server, error) {
	if !s.primaryRuns {
		return remote.Server{}, context.DeadlineExceeded
	}
	return remote.Server{Address: "n2:5432", Timeline: 2, Primary: true}, nil
}

func (stoppedOnTimeline1) AskPrimaryOffline(context.Context, datadir.WALPosition) (remote.Upstream, error) {
	return remote.Upstream{}, context.DeadlineExceeded // so the record decides
}

// n2 has replaced n1, and is then wrongly reported as fenced. Pacemaker lists no primary, and starts n1. If n1 has WAL
// past the fork, it reports that LSN to n2, and so acknowledges commits that neither it nor n3 holds.
func TestNoDivergedStartBesideAPrimaryThatPacemakerDoesNotList(t *testing.T) {
	start := func(end wal.LSN, primaryRuns bool) error {
		a, cluster := agenttest.WithoutServer(t)
		cluster.Record = "serial=5 timeline=2 node=n2 from=1@0/200 sync=n2:1:n1,n3"
		a.UseRequest(ocf.ParseRequest([]string{"start"}, []string{
			"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=n1",
			"OCF_RESKEY_CRM_meta_notify_start_uname=n1", "OCF_RESKEY_CRM_meta_notify_unpromoted_uname=n3",
		}, a.Host.Now()))
		a.DB = stoppedOnTimeline1{a.DB, end, primaryRuns}
		a.Wire()
		return cmp.Or(a.Divergence.RefuseBeforeStart(t.Context()),
			a.Divergence.RefuseOldPrimary(t.Context(), datadir.ControlData{Timeline: 1}))
	}
	assert.ErrorContains(t, start(0x280, true), "diverged")
	assert.NoError(t, start(0x200, true), "n1 can follow n2")
	assert.NoError(t, start(0x280, false), "n2 is down, and the election needs the vote of n1")
}
