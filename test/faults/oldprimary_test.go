package faults

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/writer"
)

// Only what was under way at the freeze is a late answer. What a thawed primary is sent afterwards and acknowledges
// makes it a second one.
func TestALateAnswerIsNoSecondPrimary(t *testing.T) {
	epoch := time.Now()
	ack := func(node string, sent, answered time.Duration) writer.Attempt {
		return writer.Attempt{
			Kind: writer.Acknowledged, Node: node, Sent: sent * time.Second, Answered: answered * time.Second,
		}
	}
	breaches := func(a Allowance, old writer.Attempt) []Breach {
		var f Finding
		onePrimary(Evidence{
			Before: "n1", Logs: map[string]NodeLog{"n2": {Promotions: []Promotion{{}}}},
			All: writer.History{Epoch: epoch, Attempts: []writer.Attempt{ack("n1", 0, 1), old, ack("n2", 7, 8)}},
		}, a, &f)
		return f.Breaches
	}
	frozen := Allowance{Frozen: epoch.Add(3 * time.Second)}
	assert.Empty(t, breaches(frozen, ack("n1", 2, 9)))
	assert.NotEmpty(t, breaches(frozen, ack("n1", 4, 9)))
	assert.NotEmpty(t, breaches(Allowance{}, ack("n1", 2, 9)))
}
