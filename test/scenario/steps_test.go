package scenario

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/test/writer"
)

func TestSilence(t *testing.T) {
	var h writer.History
	for _, at := range []time.Duration{1, 2, 3, 9, 10, 11, 15, 16} {
		h.Attempts = append(h.Attempts, writer.Attempt{Answered: at, Kind: writer.Acknowledged})
	}
	h.Attempts[4].Kind = writer.InDoubt // at 10
	for _, c := range []struct {
		name           string
		from, to, want time.Duration
	}{
		{"from the fault on, and not from the last answer before it", 5, 12, 4},
		{"the longer of two", 3, 16, 6},
		{"an answer in doubt is none", 9, 12, 2},
		{"it goes on until the end", 16, 40, 24},
		{"nothing but silence", 4, 8, 4},
	} {
		assert.Equal(t, c.want, silence(h, c.from, c.to), c.name)
	}
	assert.Equal(t, time.Duration(7), silence(writer.History{}, 1, 8))
}

func TestFormerPrimaries(t *testing.T) {
	assert.Equal(t, []string{"n1"}, (&Play{Primary: "n1"}).former())
	assert.Equal(t, []string{"n2", "n1"}, (&Play{Primary: "n1", lost: []string{"n2", "n1"}}).former())
}
