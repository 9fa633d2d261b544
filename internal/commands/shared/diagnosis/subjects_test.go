package diagnosis

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

// A misspelled or renamed code would silently drop out of its decision.
func TestEachCodeOfASubjectIsACondition(t *testing.T) {
	all := slices.Concat(groups()...)
	for _, code := range slices.Concat(
		OfPacemaker, OfPrimary, OfMembership, OfManagement, OfConstraints, ofFencing, ofSettings,
	) {
		assert.True(t, slices.ContainsFunc(all, func(c Condition) bool { return c.Code == code }), code)
	}
}
