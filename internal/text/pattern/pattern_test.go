package pattern

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPattern(t *testing.T) {
	p := New(`n(\d+)`)
	assert.True(t, p.MatchString("n17"))
	assert.Equal(t, []string{"n17", "17"}, p.FindStringSubmatch("from n17"))
}

// One that is no expression would be noticed by whoever needs it.
func TestEveryPatternCompiles(t *testing.T) {
	literal := regexp.MustCompile("pattern\\.New\\(\\s*`([^`]*)`\\)")
	var files []string
	err := filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if filepath.Ext(path) == ".go" {
			files = append(files, path)
		}
		return err
	})
	require.NoError(t, err)
	found := 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") || strings.HasPrefix(file, "../../text/pattern/") {
			continue
		}
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		assert.NotContains(t, string(text), "regexp.MustCompile", "%s compiles at the start of every action", file)
		written := literal.FindAllStringSubmatch(string(text), -1)
		assert.Len(t, written, strings.Count(string(text), "pattern.New("),
			"%s: one is not written as a literal between back quotes", file)
		for _, m := range written {
			_, err := regexp.Compile(m[1])
			assert.NoError(t, err, file)
		}
		found += len(written)
	}
	assert.NotZero(t, found, "looked in the wrong place")
}
