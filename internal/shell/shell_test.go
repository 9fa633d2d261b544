package shell

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestOnlyWhatNeedsQuotesGetsThem(t *testing.T) {
	require.Equal(t, `rm -r /var/lib/postgresql/15/main.old '/srv/my data' '' 'repl$prod' 'it'\''s' '~' 'a*'`,
		Line("rm", "-r", "/var/lib/postgresql/15/main.old", "/srv/my data", "", "repl$prod", "it's", "~", "a*"))
}

func TestAShellReadsTheSameWords(t *testing.T) {
	word := rapid.StringOfN(rapid.SampledFrom([]rune("ab/.=- \t\n'\"\\$`*?[]{}~#!&|;<>()ä")), 0, 6, -1)
	rapid.Check(t, func(t *rapid.T) {
		words := rapid.SliceOfN(word, 1, 8).Draw(t, "words")
		out, err := exec.Command("sh", "-c", `printf '%s\0' `+Line(words...)+" "+Double(words[0])).Output()
		require.NoError(t, err)
		require.Equal(t, strings.Join(append(words, words[0]), "\x00")+"\x00", string(out))
	})
}

func TestAShellReadsTheSameInput(t *testing.T) {
	const text = "$HOME 'a'\nEND\n`b`\n"
	out, err := exec.Command("sh", "-c", "cat "+Input(text)).Output()
	require.NoError(t, err)
	require.Equal(t, text, string(out))
}
