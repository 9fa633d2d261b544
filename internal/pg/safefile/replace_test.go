package safefile

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pgsqlms/internal/sys/runner"
)

func newFile(t *testing.T, dir string, mode fs.FileMode) string {
	path := filepath.Join(dir, "file")
	require.NoError(t, os.WriteFile(path, nil, mode))
	require.NoError(t, os.Chmod(path, mode))
	return path
}

func accessOf(t *testing.T, path string) (mode, group int) {
	var status syscall.Stat_t
	require.NoError(t, syscall.Stat(path, &status))
	return int(status.Mode & 0o777), int(status.Gid)
}

func TestAReplacedFileIsNotOpenedToAnotherGroup(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can act as other users")
	}
	const own, member, foreign = 60001, 60002, 60003
	user := runner.User{Name: "owner", UID: own, GID: own, Groups: []uint32{member}}
	dir := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(dir), 0o755))
	require.NoError(t, os.Chown(dir, own, own))
	for group, want := range map[int][2]int{member: {0o640, member}, foreign: {0o600, own}} {
		path := newFile(t, dir, 0o640)
		require.NoError(t, os.Chown(path, own, group))
		require.NoError(t, runner.AsUser(user, func() error { return Replace(path, "new", 0o644) }))
		mode, has := accessOf(t, path)
		assert.Equal(t, want, [2]int{mode, has})
	}
}

func TestAReplacedFileKeepsItsAccessControlList(t *testing.T) {
	// The owner may read and write, the user 60001 may read, and the group and the rest nothing. The mode then shows
	// the mask: 0640.
	const acl = "\x02\x00\x00\x00" + "\x01\x00\x06\x00\xff\xff\xff\xff" + "\x02\x00\x04\x00\x61\xea\x00\x00" +
		"\x04\x00\x00\x00\xff\xff\xff\xff" + "\x10\x00\x04\x00\xff\xff\xff\xff" + "\x20\x00\x00\x00\xff\xff\xff\xff"
	path := newFile(t, t.TempDir(), 0o600)
	if err := unix.Setxattr(path, aclAttribute, []byte(acl), 0); err != nil {
		t.Skipf("this file system has no access control lists: %v", err)
	}
	require.NoError(t, Replace(path, "new", 0o644))
	kept := make([]byte, len(acl))
	_, err := unix.Getxattr(path, aclAttribute, kept)
	require.NoError(t, err)
	assert.Equal(t, acl, string(kept))
}

func TestReplaceIfWidensNoMode(t *testing.T) {
	path := newFile(t, t.TempDir(), 0o600)
	require.NoError(t, ReplaceIf(path, path+".next", "new", 0o640, func() error { return nil }))
	mode, _ := accessOf(t, path)
	assert.Equal(t, 0o600, mode)
}
