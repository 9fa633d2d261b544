package pg

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNextStartText(t *testing.T) {
	for text, n := range map[string]NextStart{
		"":                                     {},
		"version=15.7 (Debian 15.7-0+deb12u1)": {Version: "15.7 (Debian 15.7-0+deb12u1)"},
		"version=15.7;max_connections=50;max_wal_senders=5": {Version: "15.7", Sizes: map[string]int{
			"max_connections": 50, "max_wal_senders": 5,
		}},
	} {
		require.Equal(t, text, n.String())
		got := ParseNextStart(text)
		require.Equal(t, n.Version, got.Version)
		require.Len(t, got.Sizes, len(n.Sizes))
		for name, size := range n.Sizes {
			require.Equal(t, size, got.Sizes[name])
		}
	}
}
