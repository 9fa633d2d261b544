package volumes

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/sys/runner"
)

func TestATablespaceIsMadeWhereNoVolumeCanBeMissing(t *testing.T) {
	top, user := t.TempDir(), runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}
	at := func(name string) string { return filepath.Join(top, name) }
	require.NoError(t, os.Mkdir(at("empty"), 0o700))
	require.NoError(t, os.Symlink(at("away"), at("link")))
	require.NoError(t, os.WriteFile(at("fstab"), []byte("/dev/x "+at("listed")+" ext4 defaults\n"), 0o600))
	t.Setenv("LIBMOUNT_FSTAB", at("fstab"))

	for _, name := range []string{"new", "with/its/parents"} {
		for _, isMissing := range []bool{true, false} {
			made, err := MakeTablespace(t.Context(), user, at(name))
			require.NoError(t, err)
			assert.Equal(t, isMissing, made, name)
			assert.DirExists(t, at(name))
		}
	}
	for name, why := range map[string]string{
		"listed": "nothing is mounted", "listed/space": "nothing is mounted", "empty/a/space": "is empty",
		"link": "a link", "link/space": "file exists", "fstab/space": "not a directory",
	} {
		_, err := MakeTablespace(t.Context(), user, at(name))
		require.ErrorAs(t, err, new(*TablespaceError), name)
		require.ErrorContains(t, err, why, name)
		assert.NoDirExists(t, at(name))
	}
	require.NoError(t, createBelow(at("empty/space"), []string{at("empty")}), "a new volume is empty too")
}
