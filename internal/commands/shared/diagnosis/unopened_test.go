package diagnosis_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
)

func init() {
	examples["instance-unknown"] = func(f *cluster) { f.unopened("system_user") }
}

// unopened makes the survey end as it does when a parameter identifies no instance.
func (f *cluster) unopened(parameter string) {
	f.Others, f.Local = nil, survey.Answer{
		Err: survey.OpenError{Parameter: parameter, Err: fmt.Errorf("parameter %s of pgsqld: wrong", parameter)},
	}
}

func TestAnInstanceThatWasNotOpenedHasNotCrashed(t *testing.T) {
	for _, parameter := range []string{"system_user", "pgport"} {
		for n, node := range []string{"n1", "n2"} { // the primary, and a standby
			f := healthy(t)
			f.Node = node
			f.unopened(parameter)
			d := diagnosis.Of(f.Survey)
			assert.Equal(t, diagnosis.StateUnknown, d.Nodes[n].State)
			assert.False(t, d.Has("crashed") || d.Has("silent-here"))
			found := refusals(f)
			require.Len(t, found, 1)
			assert.Equal(t, node, found[0].Node)
			assert.Contains(t, found[0].Found, "parameter "+parameter+" ")
			assert.Contains(t, found[0].ToDo, "crm_resource -r pgsqld --set-parameter "+parameter+
				" --parameter-value VALUE")
		}
	}
}
