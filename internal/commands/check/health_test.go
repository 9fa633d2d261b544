package check

import (
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/sys/maybe"
)

func TestCheckOfTheHealthSocket(t *testing.T) {
	at := func(p HealthPort) HealthSocket {
		p.Address = "10.0.0.1:8008"
		return HealthSocket{Enabled: true, Ports: []HealthPort{p}}
	}
	for name, c := range map[string]struct {
		socket      HealthSocket
		level       diagnosis.Level
		found, todo string
	}{
		"answers": {at(HealthPort{Code: 200}), diagnosis.LevelOK, "answers at 10.0.0.1:8008", ""},
		"closed": {at(HealthPort{Err: ErrPortClosed}), diagnosis.LevelError, "nothing listens there",
			"systemctl restart pgsqlms-http.socket"},
		"hangs": {at(HealthPort{Err: os.ErrDeadlineExceeded}), diagnosis.LevelError, "does not answer",
			"pgsqlms-http-source.socket"},
		"mistyped": {at(HealthPort{Err: ErrForeignAddress}), diagnosis.LevelError, "does not have that address",
			"correct ListenStream"},
		"no source": {at(HealthPort{Code: 503}), diagnosis.LevelError, "does not see the cluster",
			"pgsqlms-http-source.socket"},
		"no address": {HealthSocket{Enabled: true}, diagnosis.LevelError, "has no address", "correct ListenStream"},
		"disabled":   {},
	} {
		f := everythingAnswered(t)
		f.HealthSocket = maybe.Answered(c.socket)
		found := slices.DeleteFunc(ViewOf(f).Findings, func(one diagnosis.Finding) bool {
			return one.Check != "health checks"
		})
		if c.level == "" {
			require.Empty(t, found, name)
			continue
		}
		require.Len(t, found, 1, name)
		require.Equal(t, c.level, found[0].Level, name)
		require.Contains(t, found[0].Found, c.found, name)
		require.Contains(t, found[0].ToDo, c.todo, name)
	}
}
