package scenario

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/writer"
)

func TestWhatACrowdSaw(t *testing.T) {
	epoch := time.Unix(1000, 0)
	at := func(second time.Duration, kind writer.Kind) writer.Attempt {
		return writer.Attempt{Sent: second * time.Second, Answered: second * time.Second, Kind: kind}
	}
	const ack, refused = writer.Acknowledged, writer.Refused
	histories := []writer.History{
		{Epoch: epoch, Attempts: []writer.Attempt{at(0, refused), at(1, ack), at(5, writer.InDoubt), at(7, ack)}},
		{Epoch: epoch, Attempts: []writer.Attempt{at(3, ack), at(6, refused), at(8, ack), at(10, refused)}},
	}
	assert.Equal(t, CrowdResult{
		Gap:   writer.Gap{From: time.Second, To: 7 * time.Second},
		First: 7 * time.Second, Last: 8 * time.Second, Errors: 2,
	},
		crowdResultOf(histories, epoch.Add(4*time.Second), epoch.Add(9*time.Second)))
}
