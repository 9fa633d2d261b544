package judge_test

import (
	"errors"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/judge"
)

func serverError(code, message string) error {
	return &pgconn.PgError{Severity: "FATAL", Code: code, Message: message}
}

// What passes by itself is shown when it has lasted, and what does not at once. Of a server that hangs or starts up
// others judge.
func TestWhoIsKeptOut(t *testing.T) {
	a, _ := agenttest.New(map[string]string{})
	a.Req.Request = agenttest.MonitorOf("Promoted", "3.16.1")
	require.True(t, a.Judge.RefusalPersists(serverError("28000", "no entry")))
	require.True(t, a.Judge.RefusalPersists(syscall.ENOENT))
	require.True(t, a.Judge.RefusalPersists(errors.New("garbage")))
	require.False(t, a.Judge.RefusalPersists(serverError("57P03", "the database system is starting up")))
	full := serverError("53300", "sorry, too many clients already")
	for range a.Req.MonitorsFor(judge.RefusedFor) - 1 {
		require.False(t, a.Judge.RefusalPersists(full))
	}
	require.True(t, a.Judge.RefusalPersists(full))
	a.Judge.NoteAnswer()
	require.False(t, a.Judge.RefusalPersists(full))
}
