package election

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/pg/wal"
)

// The codes must not change: see docs/dev/upgrade.md.
func TestStatusCodes(t *testing.T) {
	for text, code := range map[string]StatusCode{
		"diverged: left timeline 4 at 0/5000060": StatusDiverged,
		"waits for n1 or n2; n3 leads":           StatusWaits,
		"no standby is current: n3":              StatusNoneWithinLimit,
		"storage hangs: the primary waits":       StatusStorageHangs,
		"does not stream: no entry":              StatusOther,
		"":                                       StatusOther,
	} {
		assert.Equal(t, code, StatusCodeOf(text), text)
	}
}

// A status is shown anew at once when other nodes are in it, and not when only a position in the WAL has changed.
func TestSubjectOfANomination(t *testing.T) {
	h := wal.History{Timeline: 1}
	subject := func(at wal.LSN, voters ...string) string {
		v := Vacancy{
			Members: []string{"n1", "n2", "n3"}, Record: &Record{Node: "n1", History: h}, WaitForLastPrimary: true,
		}
		for _, node := range voters {
			v.Votes = append(v.Votes, Vote{Node: node, History: h, Position: wal.Position{Timeline: 1, LSN: at}})
		}
		n := Nominate(v)
		assert.Equal(t, StatusWaits, StatusCodeOf(n.Reason), n.Reason)
		return n.Subject()
	}
	assert.Equal(t, subject(7, "n2"), subject(8, "n2"))
	assert.NotEqual(t, subject(7, "n2"), subject(7, "n3"))
	assert.NotEqual(t, subject(7, "n2"), subject(7, "n2", "n3"))
}
