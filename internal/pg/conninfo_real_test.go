//go:build realpg

package pg

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/conninfo"
)

// After an empty value the password is the value, and would be an argument of pg_basebackup.
func TestRealMisplacedPasswordIsWithheld(t *testing.T) {
	s := newPrimary(t)
	c, err := s.ReadConninfo(t.Context(), "host="+s.file("socket")+" options= password=sesame")
	require.NoError(t, err)
	_, _, err = s.Libpq().ForProgram(t.Context(), c, "", here.Major)
	require.ErrorIs(t, err, conninfo.ErrWithheld)
	require.NotContains(t, err.Error(), "sesame")
}
