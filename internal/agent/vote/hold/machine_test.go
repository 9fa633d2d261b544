package hold

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTransitions(t *testing.T) {
	const S, H, P, D, DP = Streaming, Halted, Promoting, Diverged, DivergedPromoting
	always := func(s step) [5]step { return [5]step{s, s, s, s, s} }
	stay := func(s, h, p, d, dp effect) [5]step { return [5]step{{S, s}, {H, h}, {P, p}, {D, d}, {DP, dp}} }
	rows := map[event][5]step{
		noEvent:           stay(nothing, nothing, nothing, nothing, nothing),
		voted:             always(step{H, haltWithFollower}),
		oldTimelineSent:   always(step{D, haltAtOnce}),
		safeToResume:      always(step{S, resume}),
		receiverNotHalted: always(step{S, removeMarker}),
		voteNeedsNoHold:   {{S, resume}, {S, resume}, {S, resume}, {D, nothing}, {DP, nothing}},
		promotionOrdered: {{S, awaitSignal}, {P, awaitSignal}, {P, awaitSignal}, {DP, awaitSignal},
			{DP, awaitSignal}},
		switchoverOrdered:  {{S, nothing}, {P, awaitSignal}, {P, awaitSignal}, {DP, awaitSignal}, {DP, awaitSignal}},
		unsafeToResume:     {{D, keepHalted}, {D, keepHalted}, {DP, keepHalted}, {D, keepHalted}, {DP, keepHalted}},
		polled:             stay(nothing, nothing, checkSignal, nothing, checkSignal),
		haltUnverified:     stay(haltAgain, haltAgain, checkSignal, haltAgain, checkSignal),
		holdChanged:        stay(resume, nothing, nothing, nothing, nothing),
		promotionContinues: stay(extend, extend, extend, extend, extend),
		expired:            stay(checkRecord, checkRecord, checkCurrent, checkRecord, checkCurrent),
		foundOverdue:       stay(nothing, checkRecord, checkCurrent, nothing, nothing),
		monitored:          stay(nothing, nothing, nothing, checkPrimary, checkPrimary),
	}
	require.Len(t, rows, int(monitored)+1)
	for e, row := range rows {
		for s, want := range row {
			assert.Equal(t, want, next(State(s), e), "event %d in state %d", e, s)
		}
	}
}

// The encoding must not change: see docs/dev/upgrade.md.
func TestMarkerEncoding(t *testing.T) {
	for s, flags := range map[State]string{
		Halted: ``, Promoting: `"ordered":true,`, Diverged: `"diverged":true,`,
		DivergedPromoting: `"ordered":true,"diverged":true,`,
	} {
		text := `{"given":"0001-01-01T00:00:00Z",` + flags + `"renewed":2}`
		written, err := json.Marshal(Marker{Renewals: 2}.in(s))
		require.NoError(t, err)
		assert.JSONEq(t, text, string(written))
		var read Marker
		require.NoError(t, json.Unmarshal([]byte(text), &read))
		assert.Equal(t, s, read.state())
	}
}
