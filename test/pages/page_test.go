package pages

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const root = "../.."

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, name))
	require.NoError(t, err)
	return string(text)
}

const one = "\n```sh\none\n```\n"

func TestParse(t *testing.T) {
	steps, err := parse("text\n\n<!-- on n1 n2, typing a\\nb\\n -->\n\n```sh\none \\\n  two\n\n## three\n```\n" +
		"1. more\n   <!-- on n1, asking, exit 1 -->\n   ```sh\n   four\n   ```\n" +
		"<!-- shows a, b -->\n<!-- until ready; primary n2 -->\n")
	require.NoError(t, err)
	assert.Equal(t, []step{
		{line: 3, kind: "on", words: []string{"n1", "n2"}, script: "one \\\n  two\n\n## three\n", typed: "a\nb\n"},
		{line: 12, kind: "on", words: []string{"n1"}, script: "four\n", code: 1, asks: true},
		{line: 16, kind: "shows", text: "a, b"},
		{line: 17, kind: "until", words: []string{"ready", "primary n2"}},
	}, steps)
	for _, wrong := range []string{
		"<!-- onn n1 -->", "<!-- on -->" + one, "<!-- on n1 -->\ntext" + one, "<!-- on n1, now -->" + one, "<!--x",
	} {
		_, err := parse(wrong)
		assert.Error(t, err, wrong)
	}
}

func TestParseAnswers(t *testing.T) {
	steps, err := parse(`<!-- on n1 n2, together, answering "New password:" a b, "yes, or no:" no, exit 1 -->` + one)
	require.NoError(t, err)
	assert.Equal(t, []step{{line: 1, kind: "on", words: []string{"n1", "n2"}, script: "one\n", code: 1, together: true,
		answers: []answer{{"New password:", "a b"}, {"yes, or no:", "no"}}}}, steps)
	_, err = parse("<!-- on n1, answering yes -->" + one)
	assert.Error(t, err, "an answer without its prompt")
}

func TestPagesCanBeTried(t *testing.T) {
	for _, name := range namesIn(t, "docs", "*.md") {
		steps, err := parse(read(t, "docs/"+name))
		require.NoError(t, err, name)
		if slices.Contains(typedWhole, name) { // TestEveryTaskHasATest wants the steps of the others
			assert.NotEmpty(t, steps, name)
		}
		for _, s := range steps {
			if s.kind == "same" {
				assert.NotEmpty(t, blockUnder(read(t, "docs/"+s.words[1]), strings.Join(s.words[2:], " ")), "%s:%d %v",
					name, s.line, s.words)
			}
		}
	}
}

func TestBlockUnder(t *testing.T) {
	page := "# One" + one + "### Two words\n\ntext\n\n```text\n# b\n\nc\n```" + one + "## Three\n\ntext\n## Four" + one
	assert.Equal(t, "# b\n\nc\n", blockUnder(page, "Two words"))
	assert.Empty(t, blockUnder(page, "Three"), "the next heading's block is another one")
	assert.Empty(t, blockUnder(page, "Five"))
}

var (
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ (.*)$`)
)

// Every link of a page leads to a file, and to a heading in it.
func TestLinksLeadSomewhere(t *testing.T) { checkLinks(t, root) }

// The site has only the pages that the index lists.
func TestTheIndexListsEveryPage(t *testing.T) {
	for _, page := range namesIn(t, "docs", "*.md") {
		if page != "README.md" {
			assert.Regexp(t, `(?m)^(-|\d+\.) \[[^]]*\]\(`+page+`\)`, read(t, "docs/README.md"))
		}
	}
}

// Also in a package, which has the pages and no sources.
func TestLinksOfAPackageLeadSomewhere(t *testing.T) {
	checkLinks(t, pagesOfAPackage(t))
}

// pagesOfAPackage makes them as the packages do, and gives their directory.
func pagesOfAPackage(t *testing.T) string {
	t.Helper()
	doc := t.TempDir()
	cmd := exec.Command("tools/doc.sh", doc)
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return doc
}

// Whoever reads a page with less copies from it: an indented end would not end a here-document, and the comments for
// these tests are no help.
func TestPagesOfAPackageCanBeCopiedFrom(t *testing.T) {
	doc := pagesOfAPackage(t)
	text, err := os.ReadFile(filepath.Join(doc, "docs/manual-setup.md"))
	require.NoError(t, err)
	assert.Contains(t, string(text), "\nEND\n```\n")
	for _, page := range pages(t, doc) {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		assert.NotRegexp(t, `(?m)^ +END$`, string(text), page)
		assert.NotRegexp(t, `<!-- (`+strings.Join(kinds, "|")+`) `, string(text), page)
	}
}

func checkLinks(t *testing.T, dir string) {
	t.Helper()
	for _, page := range pages(t, dir) {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		for _, m := range link.FindAllStringSubmatch(string(text), -1) {
			file, name, _ := strings.Cut(m[1], "#")
			if strings.Contains(file, "://") {
				continue
			}
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			_, err := os.Stat(target)
			if assert.NoError(t, err, "%s: %s", page, m[1]) && name != "" {
				assert.Contains(t, anchors(t, target), name, "%s: %s", page, m[1])
			}
		}
	}
}

// pages are those that a person reads, those of developers among them where dir has any.
func pages(t *testing.T, dir string) (names []string) {
	t.Helper()
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/dev/*.md", "test/*.md", "test/*/*.md"} {
		found, err := filepath.Glob(filepath.Join(dir, pattern))
		require.NoError(t, err)
		names = append(names, found...)
	}
	require.NotEmpty(t, names)
	return names
}

// A row that is broken in two is shown as the end of its table and a line of text.
func TestRowsOfTablesAreWhole(t *testing.T) {
	for _, page := range pages(t, root) {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		for _, line := range brokenRows(string(text)) {
			t.Errorf("%s:%d follows a row of a table and is none: it begins without |", page, line)
		}
	}
	assert.Equal(t, []int{3, 6}, brokenRows("| a |\n| b\nb |\n\n| d |\n- e\n\ntext\n"))
}

// brokenRows are the numbers of the lines that follow a row and are none.
func brokenRows(page string) (lines []int) {
	row := false
	for i, line := range prose(page) {
		is := strings.HasPrefix(strings.TrimLeft(line, " "), "|")
		if row && !is && line != "" {
			lines = append(lines, i+1)
		}
		row = is
	}
	return lines
}

// avoided is what no page has anybody type, and why.
var avoided = map[string]*regexp.Regexp{
	"with an older package beside the new one a pattern names both": regexp.MustCompile(
		`\S*(?:pgsqlms[-_]|resource-agents-paf_)\*\S*`),
	"a password on a command line is seen by ps, and stays in a history": regexp.MustCompile(`echo .*\.pgpass`),
	"pcs of Enterprise Linux 9 and newer warns of it, and will not take it": regexp.MustCompile(
		`promotable notify=true`),
	"pcs 0.12 deprecates it: crm_resource --wait works with every pcs": regexp.MustCompile(
		`pcs resource [^#|&\n]*--wait`),
	"pcs 0.12 deprecates a score without score=": regexp.MustCompile(
		`(?m)pcs .*colocation add .* [-+]?(?:\d+|INFINITY)(?: |$)`),
}

func TestPagesAvoidWhatHarms(t *testing.T) {
	for _, page := range append(pages(t, root), root+"/man/ocf_heartbeat_pgsqlms.7", root+"/man/pgsqlms.8") {
		text, err := os.ReadFile(page)
		require.NoError(t, err)
		for why, pattern := range avoided {
			assert.Empty(t, pattern.FindAllString(string(text), -1), "%s: %s", page, why)
		}
	}
}

func anchors(t *testing.T, page string) []string {
	t.Helper()
	text, err := os.ReadFile(page)
	require.NoError(t, err)
	var names []string
	for _, m := range heading.FindAllStringSubmatch(strings.Join(prose(string(text)), "\n"), -1) {
		names = append(names, anchor(strings.ReplaceAll(m[1], "`", "")))
	}
	slices.Sort(names)
	return names
}
