package operator

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/console"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/survey"
)

// banRole keeps the promoted role off nodes for good.
func banRole(f *survey.Survey, nodes ...string) {
	for _, node := range nodes {
		f.CIB.Locations = append(f.CIB.Locations, crm.Location{ID: "never-" + node, Resource: f.Resource.Clone, Node: node, Role: crm.RolePromoted, Score: -crm.Infinity})
	}
}

func TestStatusWithoutAnotherPossiblePrimary(t *testing.T) {
	for name, c := range map[string]struct {
		situation string
		banned    []string
		title     string
	}{
		"one is left":           {"healthy", []string{"n2"}, ": all is well\n"},
		"all are banned":        {"healthy", []string{"n2", "n3"}, ": no other node could be promoted\n"},
		"the other one is away": {"banned", []string{"n2"}, ": no other node could be promoted\n"},
	} {
		f := situation(t, c.situation)
		banRole(&f, c.banned...)
		v := assess(f)
		assert.Contains(t, v.text(console.Style{Columns: 120}), c.title, name)
		assert.True(t, v.Well, name)
	}
}

func TestStatusShowsABanOnce(t *testing.T) {
	f := situation(t, "healthy")
	banRole(&f, "n3")
	f.CIB.Locations = append(f.CIB.Locations, crm.Location{ID: "liked", Resource: f.Resource.Clone, Node: "n1", Score: 5})
	v := assess(f)
	assert.Len(t, v.Constraints, 2)
	for _, id := range []string{"never-n3", "liked"} {
		assert.Equal(t, 1, strings.Count(v.text(console.Style{Columns: 120}), id), id)
	}
}

func TestExplainShowsAScoreOnceAndOnlyWhereItCounts(t *testing.T) {
	times := func(f survey.Survey) int {
		return strings.Count(explainAll(survey.Past{Survey: f}, "n3", 0).text(console.Style{Columns: 200}), "promotion score")
	}
	f := situation(t, "healthy")
	assert.Equal(t, 1, times(f))
	f.CIB = cibWith(t, "healthy", `name="master-pgsqld" value="990"`, `name="master-pgsqld" value="-1000000"`)
	assert.Equal(t, 1, times(f), "refused")
	banRole(&f, "n3")
	assert.Zero(t, times(f), "never the primary")
}
