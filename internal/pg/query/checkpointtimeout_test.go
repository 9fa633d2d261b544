package query

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// PostgreSQL shows a time with the largest unit that gives a whole number.
func TestShownTime(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"30s": 30 * time.Second, "5min": 5 * time.Minute, "90min": 90 * time.Minute, "1h": time.Hour,
		"1d": 24 * time.Hour, "": 0, "5": 0, "min": 0, "5 fortnights": 0,
		"7ms": 7 * time.Millisecond, "999999999d": 106751 * 24 * time.Hour,
	} {
		require.Equal(t, want, parseTime(text), text)
	}
}
