package status

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
)

func TestOnlyTroubleThatEndsByItselfIsPassing(t *testing.T) {
	for situation, passing := range map[string]bool{"demoted": true, "healthy": false, "diverged": false} {
		v := ViewOf(diagnosis.Of(commandtest.Situation(t, situation)))
		assert.Equal(t, passing, v.PassingTrouble() != "", situation)
	}
	v := ViewOf(diagnosis.Of(commandtest.Situation(t, "healthy")))
	for code, passing := range map[diagnosis.Code]bool{diagnosis.LoginUnanswered: true, "constraint": false} {
		v.causes = []diagnosis.Cause{{}}
		v.causes[0].Code, v.causes[0].Level, v.causes[0].ToDo = code, diagnosis.LevelWarning, "pgsqlms check"
		assert.Equal(t, passing, v.PassingTrouble() != "", code)
	}
}
