package crm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestFailCounts(t *testing.T) {
	c, err := ParseCIB(fromFile(t, "diverged.cib.xml"))
	require.NoError(t, err)
	require.Equal(t, Infinity, c.FailCount("n1", "pgsqld"))
	require.Zero(t, c.FailCount("n2", "pgsqld"))
	require.Zero(t, c.FailCount("n1", "pgsql"))
	require.Equal(t, 5, c.MigrationThreshold(c.Resources[0]))
	c.Resources[0].Meta["migration-threshold"] = "INFINITY"
	require.Equal(t, Infinity, c.MigrationThreshold(c.Resources[0]))
	require.Zero(t, CIB{}.MigrationThreshold(Resource{}))
}

// Whatever was under way, every moment is put down to one part.
func TestSpendAddsUp(t *testing.T) {
	begin := time.Date(2026, 11, 21, 14, 0, 0, 0, time.UTC)
	rapid.Check(t, func(t *rapid.T) {
		moment := func(name string) time.Time {
			return begin.Add(time.Duration(rapid.IntRange(0, 20000).Draw(t, name)) * time.Millisecond)
		}
		var all []Activity
		for range rapid.IntRange(0, 6).Draw(t, "n") {
			all = append(all, Activity{
				rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "part"), moment("from"), moment("to"),
			})
		}
		from, to := moment("begin"), moment("end")
		sum := time.Duration(0)
		for part, length := range DivideTime(all, []string{"a", "b"}, from, to,
			func(time.Time) string { return "idle" }) {
			require.Contains(t, []string{"a", "b", "idle"}, part)
			require.Positive(t, length)
			sum += length
		}
		require.Equal(t, max(to.Sub(from), 0), sum)
	})
}
