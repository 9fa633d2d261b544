package query

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

func fromServer(code, message, detail string) error {
	return fmt.Errorf("wrapped: %w", &pgconn.PgError{Severity: "FATAL", Code: code, Message: message, Detail: detail})
}

func TestPredicates(t *testing.T) {
	predicates := map[string]func(error) bool{
		"starting up": IsStartingUp, "too many": IsTooManyConnections, "refused": IsRefused, "timeout": IsTimeout,
		"authentication": IsAuth, "other instance": IsOtherInstance,
	}
	for _, c := range []struct {
		err  error
		want string
	}{
		{nil, ""},
		{errors.New("anything"), ""},
		{fromServer("57P03", "x", ""), "starting up"},
		{fromServer("53300", "x", ""), "too many"},
		{fromServer("28P01", "x", ""), "authentication"},
		{fromServer("28000", "x", ""), "authentication"},
		{fromServer("57014", "canceling statement due to statement timeout", ""), ""},
		{fromServer("42501", "x", ""), ""},
		{fmt.Errorf("x: %w", syscall.ECONNREFUSED), "refused"},
		{fmt.Errorf("x: %w", syscall.ENOENT), "refused"},
		{fmt.Errorf("x: %w", syscall.EACCES), ""},
		{fmt.Errorf("x: %w", context.DeadlineExceeded), "timeout"},
		{fmt.Errorf("x: %w", context.Canceled), ""},
		{fmt.Errorf("x: %w", ErrOtherInstance), "other instance"},
	} {
		for name, holds := range predicates {
			require.Equal(t, name == c.want, holds(c.err), "%s of %v", name, c.err)
			wrapped := &ConnectError{Address: "/run/.s.PGSQL.5432", Err: c.err}
			if c.err != nil {
				require.Equal(t, name == c.want, holds(wrapped), "%s of %v", name, wrapped)
				require.False(t, strings.Contains(wrapped.Error(), "\n"))
			}
		}
	}
}

// Transient errors are distinguished from missing privileges, also when several servers were tried.
func TestPassing(t *testing.T) {
	noDatabase, busy := fromServer("3D000", "x", ""), fromServer("53300", "x", "")
	for _, c := range []struct {
		err  error
		want bool
	}{
		{nil, false},
		{errors.New("the server gave 0 rows"), false},
		{busy, true},
		{fromServer("57P03", "x", ""), true},
		{fromServer("57014", "x", ""), true},
		{fromServer("08006", "x", ""), true},
		{noDatabase, false},
		{fromServer("28000", "x", ""), false},
		{fromServer("42501", "x", ""), false},
		{fmt.Errorf("x: %w", context.DeadlineExceeded), true},
		{fmt.Errorf("x: %w", syscall.ECONNREFUSED), true},
		{fmt.Errorf("x: %w", syscall.ECONNRESET), true},
		{fmt.Errorf("x: %w", syscall.EHOSTUNREACH), true},
		{fmt.Errorf("x: %w", io.ErrUnexpectedEOF), true},
		{fmt.Errorf("x: %w", syscall.EACCES), false},
		{JoinErrors([]error{noDatabase, busy}), true},
		{JoinErrors([]error{noDatabase, fmt.Errorf("y: %w", JoinErrors([]error{noDatabase, busy}))}), true},
		{JoinErrors([]error{noDatabase, noDatabase}), false},
	} {
		require.Equal(t, c.want, IsTransient(c.err), "%v", c.err)
	}
	require.EqualError(t, JoinErrors([]error{errors.New("one"), errors.New("two")}), "one; two")
}
