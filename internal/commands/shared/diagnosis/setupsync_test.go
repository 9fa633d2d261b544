package diagnosis_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/sys/maybe"
)

// A Pacemaker under which the list cannot be loosened is an error before a standby is lost.
func TestPacemakerWithoutQueryOfNode(t *testing.T) {
	f := healthy(t)
	told := func() []diagnosis.Case {
		return check.Diagnose(f.Facts).Select(func(one diagnosis.Case) bool { return one.Code == "no-query-of-node" })
	}
	f.OwnCopy = maybe.Answered("")
	require.Empty(t, told())
	f.OwnCopy = maybe.Failed[string](crm.ErrNoQueryOfNode)
	require.Len(t, told(), 1)
	require.Equal(t, diagnosis.LevelError, told()[0].Level)
	require.Equal(t, crm.NoQueryOfNodeToDo, told()[0].ToDo)
}
