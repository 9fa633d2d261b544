package status

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
)

// People wait for "all is well" before they take the next node down. Scripts and alerts must not fail at each start.
func TestStatusWhileSomethingStarts(t *testing.T) {
	starts := func(resource, node string) func(*survey.Survey) {
		return func(f *survey.Survey) {
			for n, i := range f.State.Instances {
				if i.Resource == resource && i.Node == node {
					f.State.Instances[n].Pending = crm.Starting
				}
			}
		}
	}
	for code, change := range map[diagnosis.Code]func(*survey.Survey){
		"under-way":          starts("pgsqld", "n3"),
		"follower-under-way": starts("pgsql-vip", "n1"),
		"just-started":       func(f *survey.Survey) { *f = commandtest.Situation(t, "demoted") },
		"catching-up":        func(f *survey.Survey) { f.Others["n1"].Report.Standbys[1].State = "catchup" },
	} {
		f := commandtest.Situation(t, "healthy")
		change(&f)
		d := diagnosis.Of(f)
		v := ViewOf(d)
		assert.True(t, d.Has(code), code)
		assert.Contains(t, v.Text(console.Style{}), ": not ready yet\n", code)
		assert.True(t, v.Well, code)
		assert.Equal(t, cli.NagiosOK, v.nagiosByFindings(), code)
	}
}
