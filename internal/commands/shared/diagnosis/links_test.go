package diagnosis

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// A link between two findings of one condition orders them by their nodes.
func TestLinksNameConditionsAndFormNoCycle(t *testing.T) {
	known, blockers := []Code{inodes}, []Code(nil)
	for _, c := range slices.Concat(groups()...) {
		if known = append(known, c.Code); c.Blocks&BlocksFailover != 0 {
			blockers = append(blockers, c.Code)
		}
	}
	causes := map[Code][]Code{}
	for _, l := range links {
		require.Subset(t, known, slices.Concat(l.results, l.causes))
		if l.causes == nil {
			l.causes = blockers
		}
		for _, result := range l.results {
			if !slices.Equal(l.results, l.causes) {
				causes[result] = append(causes[result], l.causes...)
			}
		}
	}
	var follow func(path ...Code)
	follow = func(path ...Code) {
		for _, cause := range causes[path[len(path)-1]] {
			require.NotContains(t, path, cause)
			follow(append(slices.Clone(path), cause)...)
		}
	}
	for result := range causes {
		follow(result)
	}
}
