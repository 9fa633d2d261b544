package commandtest

import (
	"testing"

	"pgsqlms/internal/commands/shared/survey"
)

// Situations builds all surveys. That parses two dozen XML documents, so a test that needs one calls situation.
func Situations(t *testing.T) map[string]survey.Survey {
	t.Helper()
	all := map[string]survey.Survey{}
	for name, build := range situationBuilders {
		all[name] = build(t)
	}
	return all
}
