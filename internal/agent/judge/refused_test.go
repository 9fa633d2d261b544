package judge_test

import (
	"errors"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/timing"
)

func serverError(code, message string) error {
	return &pgconn.PgError{Severity: "FATAL", Code: code, Message: message}
}

// A transient refusal counts once it has lasted, any other at once. A server that is starting up does not count.
func TestWhichRefusalsPersist(t *testing.T) {
	a, _ := agenttest.New(map[string]string{})
	a.Req.Request = agenttest.MonitorOf("Promoted", "3.16.1")
	require.True(t, a.Decider.RefusalPersists(serverError("28000", "no entry")))
	require.True(t, a.Decider.RefusalPersists(syscall.ENOENT))
	require.True(t, a.Decider.RefusalPersists(errors.New("garbage")))
	require.False(t, a.Decider.RefusalPersists(serverError("57P03", "the database system is starting up")))
	full := serverError("53300", "sorry, too many clients already")
	for range a.Req.MonitorsFor(timing.Settled) - 1 {
		require.False(t, a.Decider.RefusalPersists(full))
	}
	require.True(t, a.Decider.RefusalPersists(full))
	a.Decider.NoteAnswer()
	require.False(t, a.Decider.RefusalPersists(full))
}
