package remote

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAServersHostIsKnownInAnySpelling(t *testing.T) {
	assert.True(t, Server{Address: "N1:5432"}.IsOn(t.Context(), "n1"))
	assert.True(t, Server{Address: "[::ffff:127.0.0.1]:5432"}.IsOn(t.Context(), "127.0.0.1"))
	assert.True(t, Server{Address: "[0:0::1]:5432"}.IsOn(t.Context(), "::1"))
	assert.False(t, Server{Address: "127.0.0.2:5432"}.IsOn(t.Context(), "127.0.0.1"))
}
