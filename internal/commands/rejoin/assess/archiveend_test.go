package assess

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestAReplayMustStayOutOfWAL(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		at   func(time.Duration) replayLook
		want bool
	}{
		"sleeps":   {func(time.Duration) replayLook { return replayLook{outOfWAL: true} }, true},
		"restores": {func(time.Duration) replayLook { return replayLook{} }, false},
		"is refused between slow calls": {
			func(d time.Duration) replayLook { return replayLook{outOfWAL: d%(7*s) > 7*s-s/20} }, true,
		},
		"restores after its sleep": {func(d time.Duration) replayLook { return replayLook{outOfWAL: d < 5*s} }, false},
		"is paused meanwhile": {
			func(d time.Duration) replayLook { return replayLook{outOfWAL: true, excused: d > 3*s} }, false,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			look := func() (replayLook, error) { return c.at(time.Since(began)), nil }
			assert.Equal(t, c.want, staysOutOfWAL(t.Context(), 5*s, look), name)
		})
	}
}

func TestAReplayThatSleepsLongIsNotOutOfWAL(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		sleeps := func() (replayLook, error) { return replayLook{outOfWAL: true}, nil }
		assert.False(t, staysOutOfWAL(t.Context(), time.Minute, sleeps))
		assert.Zero(t, time.Since(began))
	})
}
