package guards

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestListsMatchTheSource(t *testing.T) {
	const root = "../.."
	all, err := Read(root)
	require.NoError(t, err)
	_, err = switchableSources(root, all)
	assert.NoError(t, err)

	extensions := map[string]string{"TestSavedPlans": ".json", "TestScripts": ".txt"}
	for _, g := range all {
		for _, test := range g.Tests {
			_, err := suiteOf(root, test)
			assert.NoError(t, err, "guard %s", g.Name)
			if names := strings.Split(test.Name, "/"); len(names) > 1 && extensions[names[0]] != "" {
				file := filepath.Join(root, test.Dir, "testdata", names[1]+extensions[names[0]])
				assert.FileExists(t, file, "guard %s", g.Name)
			}
		}
	}
}

func TestTheFormatOfAList(t *testing.T) {
	const edit = "guard a\nprevents a\nprevents loss\nin x.go f\nold 1\nold 2\nnew\n"
	const whole = edit +
		"old 3\nnew 4\nin y.go T.g\nold 5\nnew 6\nnew 7\ntest ./d TestA\ntest d TestB/c\nsays is lost\n"
	all, err := appendList(nil, "list", "# a comment\n\n"+whole)
	require.NoError(t, err)
	assert.Equal(t, []Guard{{
		Name: "a", List: "list", Prevents: "a loss",
		Edits: []Edit{{"x.go", "f", "1\n2", ""}, {"x.go", "f", "3", "4"}, {"y.go", "T.g", "5", "6\n7"}},
		Tests: []Test{{"d", "TestA", ""}, {"d", "TestB/c", "is lost"}},
	}}, all)

	for text, want := range map[string]string{
		edit:                         "has no test",
		edit + "test TestA":          "needs a path and a name",
		edit + "old 3\ntest d TestA": `found "test"`,
		whole + "\n" + whole:         "listed twice",
		"guard a b":                  "only lower-case letters",
	} {
		_, err := appendList(nil, "list", text)
		assert.ErrorContains(t, err, want)
	}
}

func TestGuardsAreSelectedByNameOrList(t *testing.T) {
	all := []Guard{{Name: "a", List: "x"}, {Name: "b", List: "x"}, {Name: "c", List: "y"}}
	for names, want := range map[string][]Guard{"": all, "x": all[:2], "b y": all[1:]} {
		got, err := Select(all, strings.Fields(names))
		require.NoError(t, err)
		assert.Equal(t, want, got, names)
	}
	_, err := Select(all, []string{"a", "d"})
	assert.ErrorContains(t, err, "no guard or list d")
}
