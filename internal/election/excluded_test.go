package election

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestExcludedStandbys(t *testing.T) {
	both, n2, n3 := names("n2", "n3"), names("n2"), names("n3")
	for name, c := range map[string]struct {
		spec string
		set  StandbySet
		want Rule
	}{
		"it leaves the list": {"", StandbySet{Listed: both, Streams: both}, Rule{"n1", 1, n2}},
		"even if it is named": {"FIRST 1 (n1, n3)", StandbySet{Listed: n3, Streams: both}, Rule{
			"n1", 1, n2,
		}},
		"strict waits for the other": {"", StandbySet{Listed: n2, Streams: n3, Away: n2}, Rule{"n1", 1, n2}},
		"it is not prefer's fallback": {"FIRST 1 (n2)",
			StandbySet{Listed: n2, Streams: n3, Away: n2, Prefer: true, AwayNodesWillKnow: true}, AloneRule("n1")},
		"it does not end being alone": {"", StandbySet{Streams: n3, Away: n2, Prefer: true, IsAlone: true},
			AloneRule("n1")},
		"strict is never alone": {"",
			StandbySet{Listed: both, Streams: both, Excluded: both, AwayNodesWillKnow: true}, Rule{"n1", 1, both}},
		"strict keeps its number": {"ANY 2 (*)",
			StandbySet{Listed: both, Streams: both, AwayNodesWillKnow: true}, Rule{"n1", 2, both}},
		"prefer lowers its number": {"ANY 2 (*)",
			StandbySet{Listed: both, Streams: both, Prefer: true, AwayNodesWillKnow: true}, Rule{"n1", 1, n2}},
		"prefer is alone with none left": {"", StandbySet{Listed: both, Streams: both, Excluded: both, Prefer: true,
			AwayNodesWillKnow: true}, AloneRule("n1")},
		"but not without fencing": {"", StandbySet{Listed: both, Streams: both, Excluded: both, Prefer: true},
			Rule{"n1", 1, both}},
	} {
		t.Run(name, func(t *testing.T) {
			var err error
			c.set.Spec, err = ParseSyncSpec(c.spec)
			require.NoError(t, err)
			if c.set.Primary, c.set.Others = "n1", both; c.set.Excluded == nil {
				c.set.Excluded = n3
			}
			assert.Equal(t, c.want, c.set.Rule())
		})
	}
}
