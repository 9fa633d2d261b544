package diagnosis_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/survey"
	"pgsqlms/internal/pg/query"
)

// cascade makes n3 a cascading standby of n2.
func (f *cluster) cascade() {
	f.attribute("n3", "upstream", "n2")
	f.scored("-1000")
	f.Others["n1"], f.Local.Report.Standbys = leads("n2"), leads("n3").Report.Standbys
}

func TestACascadingStandbyIsHealthy(t *testing.T) {
	f := healthy(t)
	f.cascade()
	f.report("n1", func(r *query.Report) { r.End.LSN += 100 })
	d := diagnosis.Of(f.Survey)
	assert.Empty(t, d.Select(func(one diagnosis.Case) bool { return one.Shown != 0 }))
	require.Equal(t, "n3", d.Nodes[2].Name)
	assert.Equal(t, uint64(100), *d.Nodes[2].LagBytes, "behind the primary, not the upstream")
}

func TestAnUpstreamThatIsThePrimaryIsUsed(t *testing.T) {
	f := healthy(t)
	f.attribute("n3", "upstream", "n1")
	assert.Empty(t, diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool { return one.Shown != 0 }))
}

func TestACascadeThatCannotBeSeenIsUnknown(t *testing.T) {
	f := healthy(t)
	f.cascade()
	f.Node, f.Local, f.Others = "n1", leads("n2"), map[string]survey.Answer{}
	d := diagnosis.Of(f.Survey)
	assert.Equal(t, diagnosis.StateUnknown, d.Nodes[2].State)
	assert.Empty(t, d.Select(func(one diagnosis.Case) bool {
		return one.Shown != 0 && one.Level == diagnosis.LevelError
	}))
}

func TestWhyAnUpstreamIsUnused(t *testing.T) {
	for want, change := range map[string]func(*cluster){
		"was too recent": func(*cluster) {},
		`n2 is in state "not streaming"`: func(f *cluster) {
			f.Others["n1"], f.Local.Report.Receiver = leads("n3"), nil
		},
		"commits need this standby": func(f *cluster) {
			f.report("n1", func(r *query.Report) { r.SynchronousStandbyNames = "ANY 2 (n1, n2, n3)" })
		},
	} {
		f := healthy(t)
		f.attribute("n3", "upstream", "n2")
		change(f)
		found := diagnosis.Of(f.Survey).Select(func(one diagnosis.Case) bool { return one.Code == "upstream-unused" })
		require.Len(t, found, 1, want)
		assert.Contains(t, found[0].Found, want)
		assert.Contains(t, found[0].Found, "tries again")
	}
}
