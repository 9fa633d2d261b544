package metadata

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// unwrapped returns a page in one line.
func unwrapped(page string) string { return strings.Join(strings.Fields(page), " ") }

func TestReferencePrintsProblems(t *testing.T) {
	page := MessageReference(Facts{Codes: []Problem{{"a", "b", "c"}}, Checks: []Problem{{"d", "e", "f"}}})
	require.Contains(t, page, "- `a`: b.\n  **To do:** c.\n\n## Checks\n")
	require.Contains(t, page, "- `d`: e.\n  **To do:** f.\n")
}

func TestReferenceNamesEverything(t *testing.T) {
	page := unwrapped(Reference(Facts{Scores: []Score{{-7, "waits"}}}) + MessageReference(Facts{}))
	for _, p := range Parameters() {
		require.Contains(t, page, "### "+p.Name+" ")
	}
	for _, a := range Actions() {
		require.Contains(t, page, "- "+a.label()+": "+a.Short)
	}
	for _, c := range ExitCodes() {
		require.Contains(t, page, "`OCF_"+c.Name+"`")
	}
	for _, w := range Warnings() {
		require.Contains(t, page, w.Help)
	}
	require.Contains(t, page, "- `-7`: The node waits.")
	require.NotContains(t, page, "## Exit reasons")
}

func TestMeaningValuesAndLimitsAreInEveryDescription(t *testing.T) {
	page, xml, manual := unwrapped(Reference(Facts{})), XML("1"), AgentManual()
	for _, p := range Parameters() {
		texts := append([]string{p.Long}, p.Limits...)
		for _, c := range p.Cases {
			texts = append(texts, c.label()+": "+c.Effect)
		}
		for _, text := range texts {
			require.Contains(t, page, text)
			require.Contains(t, xml, escape(plain(text)))
			require.Contains(t, manual, roff(text))
		}
	}
	require.NotContains(t, xml, "`")
}

func TestReferencePrintsReasons(t *testing.T) {
	page := MessageReference(Facts{Reasons: []Reason{{"name", 1, "a %q of %s, %d", "wait"}}})
	require.Contains(t, page, "- [Exit reasons](#exit-reasons)\n")
	require.Contains(t, page, "- `name` (1): a … of …, …\n  **To do:** wait\n")
}

func TestReferencePrintsCommands(t *testing.T) {
	output := Flag{"output", "form", "how"}
	page := CommandReference(Facts{Commands: []Command{
		{Name: "one", Args: " NODE", Purpose: "does it", Effect: "Asks, unless --yes.", Example: "pgsqlms one n1\n",
			Flags: []Flag{output, {"yes", "", "does not ask"}}},
		{Name: "two", Flags: []Flag{output}},
	}})
	require.Contains(t, page, "- `--output FORM`: how.\n\n## pgsqlms one\n\nDoes it.\n\n"+
		"```text\npgsqlms one [flags] NODE\n```\n\nAsks, unless `--yes`.\n\nFlags:\n\n- `--yes`: does not ask.\n\n"+
		"Example:\n\n```sh\npgsqlms one n1\n```\n")
}

func TestJSONReferencePrintsObjects(t *testing.T) {
	page := JSONReference([]Object{{"one", []Field{{"nodes[].node", "string", "its name"}}}})
	require.Contains(t, page, "\n## JSON of one\n\n```text\nnodes[].node  string  its name\n```\n")
}

func TestFieldsStandInColumns(t *testing.T) {
	lines := fieldLines([]Field{{"a", "number", ""}, {"long", "string?", strings.Repeat("`word` ", 30)}})
	require.Equal(t, "a     number\n"+
		"long  string?  "+strings.Repeat("word ", 16)+"word\n"+
		"               "+strings.Repeat("word ", 12)+"word\n", lines)
}

func TestInternalsAreOnlyOnThePageForDevelopers(t *testing.T) {
	internal, public := unwrapped(InternalReference()), Reference(Facts{})
	for _, a := range attributes {
		require.Equal(t, a.Kind == private, strings.Contains(internal, "- "+code(a.Name)), a.Name)
		require.Equal(t, a.Kind != private, strings.Contains(public, "- "+code(a.Name)), a.Name)
	}
	for _, o := range Outcomes() {
		require.Equal(t, 1, strings.Count(internal, "### "+o.Action+" "), o)
		require.Contains(t, internal, code(strconv.Itoa(o.Code))+": "+o.Meaning)
	}
}

func TestWrap(t *testing.T) {
	long := strings.Repeat("x", pageWidth-4)
	for text, want := range map[string]string{
		long + " fit and":             long + " fit\nand",
		"- " + long + " item":         "- " + long + "\n  item",
		"  " + long + " item":         "  " + long + "\n  item",
		long + " (`a b`).":            long + "\n(`a b`).",
		long + " [a b](c.md)":         long + "\n[a b](c.md)",
		long + " one - two":           long + "\none - two",
		long + " not 1. Then":         long + "\nnot 1. Then",
		"```sh\n" + long + " command": "```sh\n" + long + " command",
	} {
		require.Equal(t, want+"\n", wrap(text+"\n"))
	}
}
