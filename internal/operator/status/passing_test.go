package status

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/diagnosis"
	"pgsqlms/internal/operator/operatortest"
)

func TestOnlyTroubleThatEndsByItselfIsPassing(t *testing.T) {
	for situation, passing := range map[string]bool{"demoted": true, "healthy": false, "diverged": false} {
		v := ViewOf(diagnosis.Of(operatortest.Situation(t, situation)))
		assert.Equal(t, passing, v.PassingTrouble() != "", situation)
	}
}
