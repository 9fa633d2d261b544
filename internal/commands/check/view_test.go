package check

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/sys/maybe"
	"pgsqlms/internal/text/console"
)

// Without --verbose, check lists what needs attention and counts the rest.
func TestCheckShowsWhatNeedsAttention(t *testing.T) {
	well := ViewOf(wellSetUp(t)).text(console.Style{Columns: console.LeastColumns})
	require.NotContains(t, well, "\nok ")
	require.NotContains(t, well, "\nunknown ")
	require.Contains(t, well, "found what was expected")
	require.Contains(t, well, "pgsqlms check --verbose")
	require.Contains(t, well, "A lost node is noticed after 2.2 s")
	require.Len(t, strings.Split(strings.TrimSpace(well), "\n"), 5, well)
	require.Contains(t, well, "no error, 0 warnings, 0 unknown")
	require.Contains(t, well, "Not checked from here: service on n1, n3.")
	v := ViewOf(badlySetUp(t))
	badly := v.text(console.Style{Columns: console.LeastColumns})
	require.Equal(t, v.Errors, strings.Count(badly, "\nerror "))
	require.Equal(t, v.Warnings, strings.Count(badly, "\nwarning "))
}

func TestCheckOnAVoterSaysThatNoInstanceIsChecked(t *testing.T) {
	f := wellSetUp(t)
	f.NoInstance = true
	require.Contains(t, ViewOf(f).text(console.Style{Columns: 200}), "no instance is checked")
}

// In an opt-in cluster the fence devices may be allowed only on the nodes with PostgreSQL.
func TestAVoterNeedsNoFenceDevice(t *testing.T) {
	f := wellSetUp(t)
	for node := range f.Fencers {
		f.Fencers[node] = maybe.Of([]string{}, nil)
	}
	text := func() string { return ViewOf(f).text(console.Style{Columns: 200}) }
	require.Contains(t, text(), "fence devices")
	f.NoInstance = true
	require.NotContains(t, text(), "fence devices")
}
