package metadata

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func allPages(f Facts) string { return Reference(f) + MessageReference(f) + CommandReference(f) }

func TestReferencePrintsProblems(t *testing.T) {
	page := MessageReference(Facts{Codes: []Problem{{"a", "b", "c"}}, Checks: []Problem{{"d", "e", "f"}}})
	require.Contains(t, page, "| `a` | b | c |\n\n## Checks\n")
	require.Contains(t, page, "| `d` | e | f |\n")
}

func TestReferenceNamesEverything(t *testing.T) {
	page := allPages(Facts{})
	for _, p := range Parameters() {
		require.Contains(t, page, "| `"+p.Name+"` |")
		require.Contains(t, page, p.Long)
	}
	for _, a := range Actions() {
		require.Contains(t, page, "| `"+a.Name+"` |")
	}
	for _, c := range ExitCodes() {
		require.Contains(t, page, "`OCF_"+c.Name+"`")
	}
	require.NotContains(t, page, "## Exit reasons")
}

func TestCasesAreInEveryDescription(t *testing.T) {
	p, _ := ParameterNamed(AfterCrash)
	require.NotEmpty(t, p.Cases)
	for _, c := range p.Cases {
		require.Contains(t, Reference(Facts{}), "| `"+c.Value+"` | "+c.When+" | "+c.Effect+" |\n")
		paragraph := c.Value + ", " + c.When + ": " + c.Effect
		require.Contains(t, XML("1"), paragraph)
		require.Contains(t, AgentManual(), roff(paragraph))
	}
}

func TestReferencePrintsReasons(t *testing.T) {
	page := MessageReference(Facts{Reasons: []Reason{{"name", 1, "a | %q of %s, %d", "wait"}}})
	require.Contains(t, page, "## Exit reasons")
	require.Contains(t, page, "| `name` | 1 | a \\| … of …, … | wait |")
}

// A row with a cell too many or too few is not shown as a table.
func TestReferenceTablesAreRegular(t *testing.T) {
	columns := 0
	for _, line := range strings.Split(allPages(Facts{
		Reasons: []Reason{{"name", 1, "x | y", "z"}}, Scores: []Score{{1, "a | b"}}, Exits: []CommandExit{{3, "c | d"}},
		Commands: []Command{{Name: "e", Flags: []Flag{{"f", "", "g | h"}}}},
	}), "\n") {
		if !strings.HasPrefix(line, "|") {
			columns = 0
			continue
		}
		n := strings.Count(line, "|") - strings.Count(line, `\|`)
		if columns == 0 {
			columns = n
		}
		require.Equal(t, columns, n, line)
	}
}

func TestReferencePrintsCommands(t *testing.T) {
	page := CommandReference(Facts{Commands: []Command{
		{Name: "one", Flags: []Flag{{"output", "form", "how"}, {"yes", "", "does not ask"}}},
		{Name: "two", Flags: []Flag{{"output", "form", "how"}}},
	}})
	require.Contains(t, page, "| all | `--output FORM` | how |\n| `one` | `--yes` | does not ask |\n")
}

func TestJSONReferencePrintsObjects(t *testing.T) {
	page := JSONReference([]Object{{"one", []Field{{"nodes[].node", "string", "its name"}}}})
	require.Contains(t, page, "\n## JSON of one\n\n```\nnodes[].node  string  its name\n```\n")
}

func TestFieldsStandInColumns(t *testing.T) {
	lines := fieldLines([]Field{{"a", "number", ""}, {"long", "string?", strings.Repeat("`word` ", 30)}})
	require.Equal(t, "a     number\n"+
		"long  string?  "+strings.Repeat("word ", 20)+"word\n"+
		"               "+strings.Repeat("word ", 8)+"word\n", lines)
}

// Two actions that mean the same by a code share a row.
func TestReferenceSaysAnOutcomeOnce(t *testing.T) {
	page := allPages(Facts{})
	for _, o := range Outcomes() {
		require.Equal(t, 1, strings.Count(page, "| "+strconv.Itoa(o.Code)+" | "+o.Meaning+" |"), o)
	}
	require.Contains(t, page, "| `start`, `validate-all` | 5 |")
}

func TestReferenceHasWarnings(t *testing.T) {
	page := allPages(Facts{Scores: []Score{{-7, "waits"}}})
	for _, w := range Warnings() {
		require.Contains(t, page, w.Help)
	}
	require.Contains(t, page, "| -7 | waits |")
}
