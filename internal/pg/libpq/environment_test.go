package libpq

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEmptyConfigRemovesOnlyTheVariablesOfLibpq(t *testing.T) {
	t.Setenv("PGSERVICE", "missing")
	t.Setenv("PGSQLMS_SUITE", "trixie")
	_, err := EmptyConfig()
	require.NoError(t, err)
	assert.Empty(t, os.Getenv("PGSERVICE"))
	assert.Equal(t, "trixie", os.Getenv("PGSQLMS_SUITE"))
}
