package datadir

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVersions(t *testing.T) {
	for text, want := range map[string]int{"12": 12, "13\n": 13, "15\n": 15, "18\n": 18, "100\n": 100} {
		got, err := ParseVersionFile(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got)
	}
	for text, want := range map[string]error{
		"9.6\n": ErrVersionUnsupported, "9\n": ErrVersionUnsupported, "15.1\n": ErrVersionUnsupported,
		"0": ErrVersionUnsupported, "10\n": ErrVersionUnsupported, "11\n": ErrVersionUnsupported, "": ErrVersionGarbage,
		"\n": ErrVersionGarbage, "15\n\n": ErrVersionGarbage, "x": ErrVersionGarbage, "1e1": ErrVersionGarbage,
		"9.x": ErrVersionGarbage, "+15": ErrVersionGarbage, "15\x00": ErrVersionGarbage,
		strings.Repeat("9", 9999): ErrVersionGarbage,
	} {
		_, err := ParseVersionFile(text)
		require.ErrorIs(t, err, want, "%q", text)
		require.Less(t, len(err.Error()), 300)
	}
	for text, want := range map[string]int{
		"postgres (PostgreSQL) 15.6 (Debian 15.6-0+deb12u1)\n": 15, "postgres (PostgreSQL) 16beta1\n": 16,
		"postgres (PostgreSQL) 18devel\n": 18, "postgres (PostgreSQL) 9.6.24\n": 9, "postgres (PostgreSQL) 17\n": 17,
		"edb-postgres (EnterpriseDB) 15.6.0\n": 15, "postgres () 15\n": 0, "": 0, "15.6": 0,
		"postgres (PostgreSQL) 99999\n": 0,
	} {
		got, err := parseVersionOutput(text)
		require.Equal(t, want == 0, err != nil, text)
		require.Equal(t, want, got, text)
	}
}

func FuzzParseVersion(f *testing.F) {
	f.Add("15\n")
	f.Add("9.6\n")
	f.Fuzz(func(t *testing.T, text string) {
		if major, err := ParseVersionFile(text); err == nil && (major < OldestMajor || major > 9999) {
			t.Fatalf("%q gave %d", text, major)
		}
		_, _ = parseVersionOutput(text)
	})
}
