package commands

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/check"
	"pgsqlms/internal/commands/restart"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/survey"
)

// plainFacts are the fields that are no probes, or that have their error beside them under another name.
var plainFacts = map[reflect.Type]string{
	reflect.TypeFor[survey.Survey](): "Taken Waited CIB FromDisk Resource Instance NoInstance WatchdogWait " +
		"BeingReplaced Beside Address",
	reflect.TypeFor[check.Facts]():       "Version AppName Hosts Misnamed Sessions Database SelfTried Pools",
	reflect.TypeFor[restart.Facts]():     "",
	reflect.TypeFor[check.RepairNeeds](): "Allowed InPlace Source",
}

// A plain field would read as a healthy zero when its probe fails, and the tests above would not find it.
func TestNewFactsAreProbes(t *testing.T) {
	for facts, plain := range plainFacts {
		for f := range facts.Fields() {
			_, hasErr := facts.FieldByName(f.Name + "Err")
			assert.True(t, !f.IsExported() || hasErr || commandtest.HasProbes(f.Type) ||
				slices.Contains(strings.Fields(plain), f.Name),
				"%s.%s: make it a maybe.Result; if no probe fills it, add it to plainFacts", facts, f.Name)
		}
	}
}
