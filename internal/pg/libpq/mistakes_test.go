package libpq

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestMendedKeepsWhereToGoAndWhomToTrust(t *testing.T) {
	mended, misspelt := Values{"host": "a", "sslmode": "verify_full", "keepalives_idle": "10s"}.WithoutMistakes()
	assert.Equal(t, Values{"host": "a", "sslmode": "verify_full"}, mended)
	assert.False(t, misspelt)

	mended, misspelt = Values{"host": "a", "ssl_mode": "verify-full"}.WithoutMistakes()
	assert.Equal(t, Values{"host": "a"}, mended)
	assert.True(t, misspelt)
}
