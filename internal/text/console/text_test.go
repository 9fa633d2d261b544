package console

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestBytesText(t *testing.T) {
	for n, want := range map[uint64]string{
		0: "0 B", 1023: "1023 B", 1024: "1.0 kB", 10240: "10 kB", 1 << 20: "1.0 MB", 5 << 30: "5.0 GB",
		1<<64 - 1: "16 EB",
	} {
		require.Equal(t, want, Bytes(n))
	}
}

func TestDurationText(t *testing.T) {
	for d, want := range map[time.Duration]string{
		-time.Second: "0 s", 0: "0 s", 260 * time.Millisecond: "0.3 s", 42 * time.Second: "42 s",
		59999 * time.Millisecond: "59 s",
		200 * time.Second:        "3 m 20 s", 125 * time.Minute: "2 h 5 m", 99 * time.Hour: "4 d 3 h",
	} {
		require.Equal(t, want, Duration(d))
	}
}

func TestCleanAndWrap(t *testing.T) {
	require.Equal(t, "a; b c??[31m", Clean("a\nb\tc\x00\x1b[31m"))
	require.Equal(t, "?", Clean("\xff"))
	rapid.Check(t, func(t *rapid.T) {
		text := rapid.String().Draw(t, "text")
		width := rapid.IntRange(5, 40).Draw(t, "width")
		cleaned := Clean(text)
		require.NotContains(t, cleaned, "\x1b")
		lines := Wrap(cleaned, width)
		require.Equal(t, strings.Fields(cleaned), strings.Fields(strings.Join(lines, "\n")), "no word is lost")
		for _, line := range lines {
			if utf8.RuneCountInString(line) > width {
				require.NotContains(t, line, " ", "only a word is longer than the line")
			}
		}
	})
}
