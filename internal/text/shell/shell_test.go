package shell

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/secret"
)

func TestOnlyWhatNeedsQuotesGetsThem(t *testing.T) {
	require.Equal(t,
		`rm -r /var/lib/postgresql/15/main.old '/srv/my data' '' 'repl$prod' 'it'\''s' '~' 'a*' /etc/passwd $'a\012b'`,
		Line("rm", "-r", "/var/lib/postgresql/15/main.old", "/srv/my data", "", "repl$prod", "it's", "~", "a*",
			"/etc/passwd", "a\nb"))
}

// words draws arguments from what a shell, a terminal or package secret gives a meaning to.
func words(t *rapid.T) []string {
	parts := append(strings.Split("ab/.=- \t\n\r\x1b'\"\\$`*?[]{}~#!&|;<>()ä\u202e@:1", ""), "\xff", "password",
		"password=", "%3D", "://", "://u:", secret.Mask)
	word := rapid.Map(rapid.SliceOfN(rapid.SampledFrom(parts), 0, 6), func(parts []string) string {
		return strings.Join(parts, "")
	})
	return rapid.SliceOfN(word, 1, 8).Draw(t, "words")
}

func read(t *rapid.T, shell, line string) []string {
	out, err := exec.Command(shell, "-c", `printf '%s\0' `+line).Output()
	require.NoError(t, err)
	return strings.Split(strings.TrimSuffix(string(out), "\x00"), "\x00")
}

func TestAShellReadsTheSameWords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		words := words(t)
		require.Equal(t, words, read(t, "sh", Exact(words...)))
	})
}

func TestAShellReadsAPrintedCommandWithOnlyItsPasswordsChanged(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		words := words(t)
		var want []string
		for _, word := range append(words, words[0]) {
			want = append(want, secret.Hide(word))
		}
		printed := console.Clean(Line(words...) + " " + Double(words[0]))
		require.Equal(t, want, read(t, "bash", printed))
		require.Len(t, read(t, "sh", printed), len(want), "a shell without $'...' still reads each as one word")
	})
}

func TestPrintingLeavesACommandAsItIs(t *testing.T) {
	for _, words := range [][]string{
		{"password", "=", "a b"}, {"/password=", "' b"}, {"x://u:p", "a@ ;b"}, {"password=" + secret.Mask + "' a"},
	} {
		require.Equal(t, Line(words...), console.Clean(Line(words...)))
	}
}

func TestAShellReadsTheSameInput(t *testing.T) {
	const text = "$HOME 'a'\nEND\n`b`\n"
	out, err := exec.Command("sh", "-c", "cat "+Input(text)).Output()
	require.NoError(t, err)
	require.Equal(t, text, string(out))
	require.Equal(t, "<<'END_'\nEND\r\nb\nEND_", Input("END\r\nb"))
}
