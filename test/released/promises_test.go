package released

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/beevik/etree"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/tiers"
)

// Clusters, scripts and monitoring that were made for an earlier release go on working with the newest: no parameter,
// default, action, command, flag, JSON field or name of a reason is gone, and each reason ends with the code that it
// had.
func TestNothingIsGone(t *testing.T) {
	if !tiers.Full() {
		t.Skip("builds earlier releases, which may need modules from the network")
	}
	versions, err := Versions(t.Context())
	if errors.Is(err, ErrNoHistory) {
		t.Skip(err)
	}
	require.NoError(t, err)
	top, err := root()
	require.NoError(t, err)
	newest := filepath.Join(t.TempDir(), "pgsqlms")
	require.NoError(t, build(t.Context(), top, newest))
	now := slices.Concat(words(t, top), commands(t, newest), metadata(t, newest))
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, Sources(t.Context(), version, dir))
			older := filepath.Join(t.TempDir(), "pgsqlms")
			require.NoError(t, Build(t.Context(), version, older))
			had := slices.Concat(words(t, dir), commands(t, older), metadata(t, older))
			require.Greater(t, len(had), 200, "parameters, flags, fields and reasons together")
			gone := slices.DeleteFunc(had, func(s string) bool {
				return slices.Contains(now, s) || slices.Contains(corrected, s) || slices.Contains(unneeded, s)
			})
			require.Empty(t, gone)
		})
	}
}

// corrected are wrong results of a release. The changelog names each.
var corrected = []string{
	`Name: "unreachable", Code: ocf.ErrGeneric`, // had a running PostgreSQL stopped
}

// unneeded are fields of the state file below /run that no command prints and the newest agent has no use for. An older
// agent does without them, as it does after each boot.
var unneeded = []string{`json:"logEnd`, `json:"logEndOf`, `json:"besideVoters`}

// spoken are the words in the source that others rely on: JSON fields, and names of reasons with their exit codes.
var spoken = []*regexp.Regexp{
	regexp.MustCompile(`json:"\w+`),
	regexp.MustCompile(`ocf\.Reason\{\s+Name: "[a-z-]+"`),
	regexp.MustCompile(`Name: "[a-z-]+", Code: ocf\.\w+`),
}

func words(t *testing.T, top string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(filepath.Join(top, "internal"), func(path string, _ fs.DirEntry, err error) error {
		if test, _ := filepath.Match("*_test.go", filepath.Base(path)); err != nil || test ||
			filepath.Ext(path) != ".go" {
			return err
		}
		text, err := os.ReadFile(path)
		for _, pattern := range spoken {
			found = append(found, pattern.FindAllString(string(text), -1)...)
		}
		return err
	})
	require.NoError(t, err)
	return found
}

// commands are the commands and their flags, with the kind of their values.
func commands(t *testing.T, agent string) (found []string) {
	t.Helper()
	for _, command := range regexp.MustCompile(`(?m)^  pgsqlms (\w+)`).FindAllStringSubmatch(run(t, agent, "--help"),
		-1) {
		found = append(found, command[1])
		for _, flag := range regexp.MustCompile(`(?m)^  --[a-z-]+( [A-Z]+)?`).FindAllString(
			run(t, agent, command[1], "--help"), -1) {
			found = append(found, command[1]+flag)
		}
	}
	return found
}

// metadata are the parameters with their defaults, and the actions.
func metadata(t *testing.T, agent string) (found []string) {
	t.Helper()
	doc := etree.NewDocument()
	require.NoError(t, doc.ReadFromString(run(t, agent, "meta-data")))
	for _, p := range doc.FindElements("//parameter") {
		content := p.SelectElement("content")
		found = append(found, "parameter "+p.SelectAttrValue("name", "")+"="+content.SelectAttrValue("default", "")+
			" "+content.SelectAttrValue("type", "")+" unique="+p.SelectAttrValue("unique", ""))
	}
	for _, a := range doc.FindElements("//action") {
		found = append(found, "action "+a.SelectAttrValue("name", "")+" "+a.SelectAttrValue("role", ""))
	}
	return found
}

func run(t *testing.T, agent string, args ...string) string {
	t.Helper()
	out, err := exec.Command(agent, args...).Output()
	require.NoError(t, err)
	return string(out)
}
