//go:build realpg

package agent

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/datadir"
)

// patientControl is an instance whose pg_control is read however slow the machine is.
type patientControl struct{ system.Postgres }

func (p patientControl) Control(ctx context.Context) (datadir.ControlData, error) {
	return p.Postgres.Control(context.WithoutCancel(ctx))
}

// After a reload Pacemaker takes the primary b for a standby, and stops it without a demotion.
func TestRealStopOfAnUndemotedPrimaryTellsTheEndOfItsWAL(t *testing.T) {
	a := agenttest.RealAgent(t, "")
	a.DB = patientControl{a.DB}
	stopTells := func() bool {
		agenttest.NextAction(a.Agent, "stop", "unpromoted_uname=c a b", "stop_uname=b", "promote_uname=a")
		_, err := actionsOn(a.Parts).stop(t.Context())
		require.NoError(t, err)
		_, told, err := a.Ballots.ShutdownLSN(t.Context(), "b")
		require.NoError(t, err)
		return told
	}
	assert.False(t, stopTells(), "a standby's last checkpoint is not the end of its WAL")
	require.NoError(t, a.Server.StartStandby(t.Context()))
	a.Promoted(t)
	assert.True(t, stopTells())
}
