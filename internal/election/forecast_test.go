package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestForecast(t *testing.T) {
	r, err := ParseRecord("serial=1 timeline=2 node=a from=1@0/100 sync=a:1:b,c")
	require.NoError(t, err)
	assert.Equal(t, WouldProve, r.Forecast(true, names("b", "c"), nil))
	assert.Equal(t, WouldFetch, r.Forecast(true, names("b"), names("c")))
	assert.Equal(t, WouldWait, r.Forecast(true, names("b"), nil))
	assert.Equal(t, WouldGuess, r.Forecast(false, names("b", "c"), nil))
	assert.Equal(t, WouldGuess, (*Record)(nil).Forecast(true, names("b", "c"), nil))
}
