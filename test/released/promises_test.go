package released

import (
	"flag"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/beevik/etree"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/ocf"
)

const top = "../.."

// Clusters, scripts and monitoring that were made for a release go on working with the newest: no parameter, default,
// action, command, flag, JSON field or name of a reason is gone, and each reason ends with the code that it had.
//
// The list omits the fields of the agent's state below /run, which each boot loses anyway.
func TestNothingIsGone(t *testing.T) {
	now := names(t)
	had := lines(t, "testdata/names.txt")
	if *update {
		had = slices.Concat(had, now)
		slices.Sort(had)
		had = slices.Compact(had)
		require.NoError(t, os.WriteFile("testdata/names.txt", []byte(strings.Join(had, "\n")+"\n"), 0o644))
	}
	require.Greater(t, len(had), 200, "parameters, flags, fields and reasons together")
	gone := slices.DeleteFunc(had, func(s string) bool { return slices.Contains(now, changed.Replace(s)) })
	require.Empty(t, gone)
}

var update = flag.Bool("update", false, "add today's names to testdata/names.txt, for a release")

// changed are the defaults that have changed on purpose: each old one, and then the new one.
var changed = strings.NewReplacer(
	" logical_failover=false ", " logical_failover=true ",
	" pause_restore_command=false ", " pause_restore_command=true ",
	" repair=off ", " repair=auto ",
	" repair_in_place=false ", " repair_in_place=true ",
	" slots=false ", " slots=true ",
	" sync= ", " sync=auto ",
)

// names returns what the newest program has, as lines of the list.
func names(t *testing.T) []string {
	t.Helper()
	agent := filepath.Join(t.TempDir(), "pgsqlms")
	build := exec.CommandContext(t.Context(), "go", "build", "-buildvcs=false", "-o", agent, top+"/cmd/pgsqlms")
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	found := slices.Concat(words(t), configurationReasons(), commands(t, agent), metadata(t, agent))
	for n, name := range found {
		found[n] = strings.Join(strings.Fields(name), " ")
	}
	return found
}

// spoken are the words in the source that others rely on: JSON fields, and names of reasons with their exit codes.
var spoken = map[string]*regexp.Regexp{
	"field":  regexp.MustCompile(`json:"(\w+)`),
	"reason": regexp.MustCompile(`ocf\.Reason\{\s+Name: "([a-z-]+)"`),
	"code":   regexp.MustCompile(`Name: "([a-z-]+)", Code: ocf\.(\w+)`),
}

// words reads all sources of the program. That also tells "go test" when a cached result is outdated.
func words(t *testing.T) (found []string) {
	t.Helper()
	for _, dir := range []string{"cmd", "internal", "metadata"} {
		err := filepath.WalkDir(filepath.Join(top, dir), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			for kind, pattern := range spoken {
				if kind == "field" && isAgentsState(path) {
					continue
				}
				for _, match := range pattern.FindAllStringSubmatch(string(text), -1) {
					found = append(found, kind+" "+strings.Join(match[1:], " "))
				}
			}
			return err
		})
		require.NoError(t, err)
	}
	return found
}

// configurationReasons include those that are made from the table of parameters, which words cannot find.
func configurationReasons() (found []string) {
	for _, r := range reason.All() {
		if r.Code == ocf.ErrConfigured {
			found = append(found, "reason "+r.Name, "code "+r.Name+" ErrConfigured")
		}
	}
	return found
}

// isAgentsState reports whether the JSON fields of a source file are those of the agent's state below /run. The marker
// of a hold is not, because it must be honored after an upgrade.
func isAgentsState(path string) bool {
	return strings.HasPrefix(path, top+"/internal/agent/") && !strings.HasSuffix(path, "/hold/marker.go")
}

// commands are the commands and their flags, with the kind of their values.
func commands(t *testing.T, agent string) (found []string) {
	t.Helper()
	for _, command := range regexp.MustCompile(`(?m)^  pgsqlms (\w+)`).FindAllStringSubmatch(run(t, agent, "--help"),
		-1) {
		found = append(found, "command "+command[1])
		for _, option := range regexp.MustCompile(`(?m)^  --[a-z-]+( [A-Z]+)?`).FindAllString(
			run(t, agent, command[1], "--help"), -1) {
			found = append(found, "command "+command[1]+option)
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
