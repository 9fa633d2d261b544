package standby_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/wal"
)

// sender is an instance whose primary_conninfo leads to a primary, or to a standby.
type sender struct {
	system.Postgres
	primary bool
}

func (s sender) FirstServer(context.Context) (pg.Server, error) {
	return pg.Server{Primary: s.primary}, nil
}

func TestStreamingFromAStandbyIsNoSignOfAPrimary(t *testing.T) {
	for name, c := range map[string]struct {
		started, primary bool
		silent           bool // the former primary has not voted
		timeline         wal.Timeline
		want             bool
	}{
		"the former primary was started":    {started: true, timeline: 1, want: true},
		"it is promoted again":              {started: true, primary: true, timeline: 1},
		"a standby of another site":         {started: true, timeline: 2},
		"another site on the same timeline": {started: true, silent: true, timeline: 1},
		"nothing has happened":              {timeline: 1},
	} {
		a, cluster, _ := agenttest.MonitoredWith(t, "a", "serial=5 timeline=1 node=b sync=b:1:a", map[string]string{})
		if !c.silent {
			cluster.Attributes["b "+a.Req.Attribute("lsn_location")] = "1#500"
		}
		a.DB = sender{a.DB, c.primary}
		a.UseRunDir(t.TempDir())
		a.Wire()
		if c.started {
			a.Standby.BeforeStart()
		}
		status := pg.Status{InRecovery: true, Receiver: &pg.Receiver{Status: "streaming", Timeline: c.timeline}}
		without, settled := a.Standby.StreamsWithoutPrimary(t.Context(), status)
		assert.Equal(t, c.want, without, name)
		assert.Equal(t, !c.silent, settled, "%s: the former primary may vote later", name)
	}
}
