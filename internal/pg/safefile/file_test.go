package safefile

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A shell completes a directory's name with a slash.
func TestASlashAtTheEndNamesTheSameDirectory(t *testing.T) {
	dir, link := Resolve(t.TempDir()), t.TempDir()+"/link"
	require.NoError(t, os.Symlink(dir+"/", link))
	assert.Equal(t, []string{dir, dir, dir}, []string{Resolve(dir + "/"), Resolve(link), Resolve(link + "/")})
}
