package status

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/text/console"
)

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
		f := commandtest.Situation(t, c.situation)
		commandtest.BanRole(&f, c.banned...)
		v := Of(f)
		assert.Contains(t, v.Text(console.Style{Columns: 120}), c.title, name)
		assert.True(t, v.Well, name)
	}
}

func TestStatusShowsABanOnce(t *testing.T) {
	f := commandtest.Situation(t, "healthy")
	commandtest.BanRole(&f, "n3")
	f.CIB.Locations = append(f.CIB.Locations, crm.Location{
		ID: "liked", Resource: f.Resource.Clone, Node: "n1", Score: 5,
	})
	v := Of(f)
	assert.Len(t, v.Constraints, 2)
	for _, id := range []string{"never-n3", "liked"} {
		assert.Equal(t, 1, strings.Count(v.Text(console.Style{Columns: 120}), id), id)
	}
}

func TestANodeThatHasYetToJoinIsNotCalledQuorumOnly(t *testing.T) {
	f := commandtest.Situation(t, "banned")
	f.CIB = commandtest.CIBWith(t, "healthy", "</constraints>", `
		<rsc_location id="pgsqld-clone-joined-by-n1" rsc="pgsqld-clone" node="n1" score="0" resource-discovery="exclusive"/>
		<rsc_location id="pgsqld-clone-joined-by-n2" rsc="pgsqld-clone" node="n2" score="0" resource-discovery="exclusive"/>
		</constraints>`)
	text := Of(f).Text(console.Style{Columns: 120})
	assert.Regexp(t, `n3 +- +not joined`, text)
	assert.NotRegexp(t, `never[ (]`, text)
	assert.NotContains(t, text, "quorum only")
}
