package console

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestProgressText(t *testing.T) {
	require.Equal(t, "copied 1.2 GB of 4.7 GB (25 %), 40 MB/s, 1 m 30 s left",
		progressText("copied", 1200<<20, 4800<<20, 30*time.Second, false))
	require.Equal(t, "[###############...............] fetched 512 MB of 1.0 GB (50 %), 256 MB/s, 2.0 s left",
		progressText("fetched", 1<<30/2, 1<<30, 2*time.Second, true))
	require.Equal(t, "fetched 0 B", progressText("fetched", 0, 0, 0, true))
	require.Equal(t, "fetched 2.0 GB of 1.0 GB (100 %), 1.0 GB/s",
		progressText("fetched", 2*1<<30, 1<<30, 2*time.Second, false))
}

// A terminal gets a bar; other output gets an occasional line, without escape sequences.
func TestMeter(t *testing.T) {
	clock := time.Unix(1_000_000, 0)
	for terminal, want := range map[bool]int{true: 100, false: 2} {
		var out bytes.Buffer
		m := Meter{Out: &out, Terminal: terminal, Columns: 80, Now: func() time.Time { return clock }}
		m.Start("copied")
		for n := range uint64(100) {
			clock = clock.Add(250 * time.Millisecond)
			m.Update(n<<20, 100<<20)
		}
		m.End()
		require.Equal(t, want, strings.Count(out.String(), "copied"), out.String())
		require.Equal(t, terminal, strings.Contains(out.String(), "\x1b"))
		require.Equal(t, !terminal, strings.Contains(out.String(), "\n"))
	}
}
