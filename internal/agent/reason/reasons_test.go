package reason

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEveryReasonHasANameAndHelp(t *testing.T) {
	require.NotEmpty(t, All())
	names := map[string]bool{}
	for _, r := range All() {
		assert.False(t, names[r.Name], "%s is there twice", r.Name)
		names[r.Name] = true
		assert.NotEmpty(t, r.Help, r.Name)
		assert.NotZero(t, r.Code, r.Name)
	}
}
