package libpq

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

var anyValue = rapid.StringOf(rapid.SampledFrom([]rune("a='\"\\:*# \t\v\r\nä")))

func TestAValueAddsNoKeyword(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := anyValue.Draw(t, "value")
		read, err := Parse(Pair("sslcert", value) + " " + Pair("port", "1"))
		require.NoError(t, err)
		require.Equal(t, Values{"sslcert": value, "port": "1"}, read)
	})
}

func TestAPasswordEntryIsOneLineOrRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		entry := PassEntry{
			Host: "*", Port: "1", Database: "*", User: anyValue.Draw(t, "user"), Password: anyValue.Draw(t, "password"),
		}
		line, err := entry.Line()
		require.Equal(t, strings.ContainsAny(entry.User+entry.Password, "\r\n"), err != nil)
		if read, _ := ParsePassEntry(line); err == nil {
			require.Equal(t, entry, read)
			require.Equal(t, entry.Password, findPassword(line, "n1", "1", "d", entry.User))
		}
	})
}
