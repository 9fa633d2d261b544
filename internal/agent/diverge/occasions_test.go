package diverge_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/diverge"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/wal"
)

// pastTheSwitch is a standby that has replayed timeline 1 up to 0/300.
type pastTheSwitch struct{ system.Postgres }

func (pastTheSwitch) WALPosition(context.Context) (datadir.WALPosition, error) {
	end := wal.Position{Timeline: 1, LSN: 0x300}
	return datadir.WALPosition{End: end, Replayed: end, Complete: true}, nil
}

func (pastTheSwitch) History(t wal.Timeline) (wal.History, error) {
	return wal.History{Timeline: t}, nil
}

func (pastTheSwitch) Settings(context.Context, ...string) (map[string]string, error) { return nil, nil }

// Its start would succeed, so it would be restarted again and again, each time before it has begun an election.
func TestADivergedStandbyKeepsRunningWithoutAPrimary(t *testing.T) {
	for name, c := range map[string]struct {
		promoted []string
		remote   string
		stopped  bool
	}{
		"no node is promoted":           {},
		"the primary is out of reach":   {promoted: []string{"c"}, stopped: true},
		"the primary is another site's": {remote: "far", stopped: true},
	} {
		a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=2 timeline=2 node=c from=1@0/200 sync=c:0",
			map[string]string{})
		a.DB, cluster.PromotedNodes, a.Conf.RemotePrimary = pastTheSwitch{a.DB}, c.promoted, c.remote
		a.Wire()
		err := a.Divergence.RefuseStillNotStreaming(t.Context(), diverge.Answer{Err: context.DeadlineExceeded})
		assert.Equal(t, c.stopped, err != nil, "%s: %v", name, err)
	}
}
