package crm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

// The values are those of libcrmcommon 2.1.5.
func TestDurationsAndIntervals(t *testing.T) {
	const none = time.Duration(-1)
	read := func(d time.Duration, ok bool) time.Duration {
		if !ok {
			return none
		}
		return d
	}
	for text, want := range map[string]time.Duration{
		"60s": time.Minute, "60": time.Minute, "0": 0, "5000ms": 5 * time.Second, "2min": 2 * time.Minute,
		"1 h": time.Hour, " 3S ": 3 * time.Second, "1.5s": time.Second, "1.5": time.Second,
		"10seconds": 10 * time.Second, "2 minutes": 2 * time.Minute, "1hour": time.Hour,
		"500msecs": 500 * time.Millisecond, "1m30s": time.Minute, "": none, "s": none, "-1s": none, "+5s": none,
		"1d": none, "1e3": none, "99999999999": none, "pt1s": none, " PT1S": none,
	} {
		assert.Equal(t, want, read(Duration(text)), "timeout %q", text)
		assert.Equal(t, want, read(Interval(text)), "interval %q", text)
	}
	for text, want := range map[string]time.Duration{
		"PT1S": time.Second, "P1S": time.Second, "PT1S ": time.Second, "PT1M30S": 90 * time.Second,
		"P0DT0H0M2S": 2 * time.Second, "PT1H": time.Hour,
		"P": none, "PT": none, "PT1": none, "PT1.5S": none, "PT-1S": none,
	} {
		assert.Equal(t, none, read(Duration(text)), "timeout %q", text)
		assert.Equal(t, want, read(Interval(text)), "interval %q", text)
	}
}
