package agent

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

func serverError(code, message string) error {
	return &pgconn.PgError{Severity: "FATAL", Code: code, Message: message}
}

// A primary that refuses the agent's connections keeps its role and its score, and leaves the other scores alone.
func TestAPrimaryThatRefusesTheAgent(t *testing.T) {
	for featureSet, want := range map[string]ocf.ExitCode{
		"3.16.1": ocf.DegradedPromoted, "3.3.0": ocf.RunningPromoted,
	} {
		a, _ := agenttest.New(map[string]string{})
		a.Req.Request = agenttest.MonitorOf("Promoted", featureSet)
		cluster := a.Cluster.(*agenttest.FakeCluster)
		cluster.ScoreOf = map[string]int{"c": 1000}
		a.UseInstance()
		refused := a.Decider.Examine(serverError("28P01", "no password"), pg.Processes{Postmaster: 42})
		code, _ := actionsOn(a.Parts).monitorRefused(t.Context(), refused, ocf.RunningPromoted)
		require.Equal(t, want, code, featureSet)
		require.Equal(t, map[string]int{"b": election.ScorePrimary, "c": 1000}, cluster.ScoreOf)
		require.Contains(t, cluster.Status["b"],
			"PostgreSQL refuses the agent's connection: no password (SQLSTATE 28P01); to do: put ")
	}
}
