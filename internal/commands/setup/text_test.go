package setup

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/local"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/sys/systemd"
)

const nameWithLines = "/srv/t\n[Service]\nExecStartPre=-/srv/m"

func TestPathsThatCouldBeMisreadAreRefused(t *testing.T) {
	for path, fine := range map[string]bool{
		"/a b/ä.conf": true, nameWithLines: false, "--option": false, "/a\x1b[2J": false, "/\xff": false,
	} {
		assert.Equal(t, fine, newPlanner(t).checkPaths(path), path)
	}
	for dir, fine := range map[string]bool{
		"15/main": true, "15/a ; b": false, "15/-o": false, "%h/main": false, "../main": false,
	} {
		p := newPlanner(t)
		p.Layout.ConfigFile = p.Root + systemd.DebianConfigs + "/" + dir + "/" + local.ConfigName
		assert.Equal(t, fine, p.checkPaths(), dir)
	}
}

func TestOnlyAMissingDataDirectoryIsGivenToTheSystemUser(t *testing.T) {
	p := newPlanner(t)
	assert.Equal(t, "install -d -o postgres -g postgres "+p.Layout.DataDir, p.unwritableToDo(p.Layout.DataDir))
	for _, dir := range []string{"/etc", "/etc/systemd/system/missing.service.d"} {
		assert.NotContains(t, p.unwritableToDo(dir), dir)
	}
	require.NoError(t, os.Symlink("/etc", p.Root+"/link"))
	for _, p.Layout.DataDir = range []string{"/etc", p.Root + "/link", p.Root + "/link/missing"} {
		assert.NotContains(t, p.unwritableToDo(p.Layout.DataDir), p.Layout.DataDir)
	}
}

func TestAFileOfRootsIsNamedUnlessTheNodeHasIt(t *testing.T) {
	p := &joinPlanner{Planner: *newPlanner(t)}
	if os.Geteuid() == 0 {
		p.Layout.User.UID, p.Layout.User.GID = 60001, 60001
	}
	const path = "/etc/passwd"
	p.source.config.files = texts{path: setuptest.ContentOf(t, path)}
	p.checkCopies()
	require.False(t, p.Refused())
	p.source.config.files[path] = "work_mem = 77MB\n"
	p.checkCopies()
	require.True(t, p.Refused())
	assert.Contains(t, p.Checks[0].Found, path)
	assert.NotContains(t, p.Checks[0].ToDo, "/etc")

	p.Checks, p.source = nil, source{directories: []string{"/etc", "/etc/missing.d"}}
	p.checkCopies()
	require.Len(t, p.Checks, 1)
	assert.Contains(t, p.Checks[0].Found, "/etc/missing.d")
}

func TestOnlyTheSystemUserCanReadACopy(t *testing.T) {
	p := &joinPlanner{Planner: *newPlanner(t)}
	dir := p.Root + "/etc/"
	setuptest.Write(t, dir+"replaced.conf", "own")
	setuptest.Write(t, dir+"same.conf", "same")
	p.source.config.files = texts{dir + "replaced.conf": "other", dir + "empty.conf": "", dir + "same.conf": "same",
		dir + "new.d/new.conf": "new"}
	require.NoError(t, p.copyAll([]string{dir + "none.d"}, p.source.config.files.paths()))
	for path, content := range p.source.config.files {
		assert.Equal(t, content, setuptest.ContentOf(t, path))
	}
	var found []string
	require.NoError(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		found = append(found, fmt.Sprintf("%s %o", path[len(dir):], info.Mode().Perm()))
		return err
	}))
	assert.Equal(t, []string{
		"empty.conf 600", "new.d 700", "new.d/new.conf 600", "none.d 700", "replaced.conf 600",
		"replaced.conf.before-pgsqlms 600", "same.conf 600",
	}, found[1:])
}

func TestDebiansToolsFindTheDataWithoutTheConfiguration(t *testing.T) {
	p := &joinPlanner{Planner: *newPlanner(t)}
	dir := p.Root + systemd.DebianConfigs + "/15/main/"
	p.Layout.ConfigFile, p.source.config.files = dir+local.ConfigName, texts{dir + local.ConfigName: "a"}
	p.addConfigurationCopy()
	for range 2 {
		require.NoError(t, p.Steps[0].Do(t.Context(), nil))
	}
	target, err := os.Readlink(dir + "pgdata")
	require.NoError(t, err)
	assert.Equal(t, p.Layout.DataDir, target)
}
