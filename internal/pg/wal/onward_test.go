package wal

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestWALGoesOnFromASwitchPointOnTheLatestTimelineThere(t *testing.T) {
	h := History{
		Timeline: 5, Ancestors: []Ancestor{{Timeline: 1, End: 100}, {Timeline: 2, End: 100}, {Timeline: 4, End: 200}},
	}
	for from, want := range map[Position]Timeline{
		{Timeline: 1, LSN: 99}: 1, {Timeline: 1, LSN: 100}: 4, {Timeline: 1, LSN: 101}: 1, {Timeline: 4, LSN: 200}: 5,
		{Timeline: 5, LSN: 300}: 5,
	} {
		assert.Equal(t, Position{Timeline: want, LSN: from.LSN}, h.Onward(from), "%s", from)
	}
}
