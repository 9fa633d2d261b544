package agent

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/reason"
)

func TestEveryReasonHasANameAndHelp(t *testing.T) {
	require.NotEmpty(t, reason.All())
	names := map[string]bool{}
	for _, r := range reason.All() {
		assert.False(t, names[r.Name], "%s is there twice", r.Name)
		names[r.Name] = true
		assert.NotEmpty(t, r.Help, r.Name)
		assert.NotZero(t, r.Code, r.Name)
	}
}
