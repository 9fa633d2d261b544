package commands

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/switchover"
)

// reading is what a command line was understood to say.
type reading struct {
	Help, Refused, Yes bool
	Resource           string
	Args               []string
}

// read parses the words after "switchover".
func read(words []string) reading {
	c, err := parse(switchover.Command(), cli.Process{
		Args: append([]string{"switchover"}, words...), Stdout: io.Discard,
	})
	if err != nil || c.Run == nil {
		return reading{Refused: err != nil, Help: err == nil}
	}
	return reading{
		Yes: c.Flags.Lookup("yes").Value.String() == "true", Resource: c.Resource,
		Args: append([]string(nil), c.Operands...),
	}
}

func TestSpellings(t *testing.T) {
	for line, want := range map[string]reading{
		"--yes":                 {Yes: true},
		"--yes=false":           {},
		"n2 --yes --resource r": {Yes: true, Resource: "r", Args: []string{"n2"}},
		"--resource --yes":      {Resource: "--yes"},
		"-- n2 --yes":           {Args: []string{"n2", "--yes"}},
		"help":                  {Args: []string{"help"}},
		"n2 -h":                 {Help: true},
		"--nonsense -h":         {Refused: true},
		"-yes":                  {Refused: true},
		"-resource=r":           {Refused: true},
		"n2 --resource":         {Refused: true},
	} {
		require.Equal(t, want, read(strings.Fields(line)), line)
	}
}

func TestWordsOfTheProgram(t *testing.T) {
	for _, word := range versionWords {
		require.Equal(t, runResult{cli.ExitWell, "pgsqlms v0\n", ""}, runCommand(t, nil, word))
	}
	for _, word := range helpWords {
		require.Equal(t, runCommand(t, nil, "help"), runCommand(t, nil, word))
	}
	for _, line := range []string{
		"status --nonsense --output nagios", "status --output=nagios n1", "status --output nagios --resource",
	} {
		got := runCommand(t, nil, strings.Fields(line)...)
		require.Equal(t, cli.ExitUnknown, got.code, line)
		require.Contains(t, got.out, "UNKNOWN", line)
	}
	require.Equal(t, cli.ExitUsage, runCommand(t, nil, "completion", "csh").code)
}

func TestNestedCommands(t *testing.T) {
	group := cli.Command{Name: "group", Nested: []cli.Command{
		{Name: "one", Purpose: "the first", Args: " WORD", Setup: func(*pflag.FlagSet) cli.Action { return nil }},
	}}
	for line, want := range map[string]string{
		"group one a --resource r": "group one [a] r <nil>",
		"group":                    "group []  no command, expected one of one",
		"group two":                `group []  unknown command "two", expected one of one`,
		"group one --x":            "group one []  unknown flag: --x",
		"group --help":             "  one                    the first\n",
		"group one -h":             "usage: pgsqlms group one [flags] WORD\n",
	} {
		var out bytes.Buffer
		c, err := parse(group, cli.Process{Args: strings.Fields(line), Stdout: &out})
		fmt.Fprintln(&out, c.Name, c.Operands, c.Resource, err)
		require.Contains(t, out.String(), want)
	}
}
