package packages

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const numberFile = "cmd/pgsqlms/VERSION"

// checkout is a repository of its own with tools/version.sh in it.
type checkout struct {
	t   *testing.T
	dir string
}

func newCheckout(t *testing.T) checkout {
	c := checkout{t, t.TempDir()}
	script, err := os.ReadFile("../../tools/version.sh")
	require.NoError(t, err)
	require.NoError(t, os.Mkdir(filepath.Join(c.dir, "tools"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(c.dir, "tools/version.sh"), script, 0o755))
	c.run("git", "init", "--quiet")
	c.setNumber("0.4.0")
	return c
}

// setNumber commits a new version number.
func (c checkout) setNumber(number string) {
	c.write(numberFile, number+"\n", 0o644)
	c.run("git", "add", ".")
	c.commit()
}

func (c checkout) clone(option string) checkout {
	clone := checkout{c.t, c.t.TempDir()}
	c.run("git", "clone", "--quiet", option, "file://"+c.dir, clone.dir)
	return clone
}

func (c checkout) run(name string, args ...string) string {
	c.t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = c.dir
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_COUNT=0",
		"GIT_AUTHOR_NAME=a", "GIT_AUTHOR_EMAIL=a@b", "GIT_COMMITTER_NAME=a", "GIT_COMMITTER_EMAIL=a@b")
	out, err := cmd.CombinedOutput()
	require.NoError(c.t, err, "%s", out)
	return strings.TrimSpace(string(out))
}

func (c checkout) commit() {
	c.run("git", "commit", "--quiet", "--allow-empty", "--message", "one more")
}

func (c checkout) version() string {
	return c.run("tools/version.sh")
}

func (c checkout) dirty(t *testing.T) {
	path := filepath.Join(c.dir, "tools/version.sh")
	f, err := os.OpenFile(path, os.O_APPEND|os.O_WRONLY, 0)
	require.NoError(t, err)
	defer f.Close()
	_, err = f.WriteString("# changed\n")
	require.NoError(t, err)
}

func TestVersion(t *testing.T) {
	c := newCheckout(t)
	require.Equal(t, "0.4.0", c.version())
	c.commit()
	c.commit()
	require.Regexp(t, `^0\.4\.0\+2\.g[0-9a-f]{8}$`, c.version())
	require.Equal(t, c.version(), c.clone("--no-tags").version())
	require.Regexp(t, `--unshallow\n0\.4\.0\+0\.g[0-9a-f]{8}$`, c.clone("--depth=1").version(),
		"a shallow clone must not pass for the release")
	c.setNumber("0.5.0")
	require.Equal(t, "0.5.0", c.version())
	require.Equal(t, "0.5.0", c.clone("--depth=2").version())
	c.dirty(t)
	require.Regexp(t, `^0\.5\.0\+0\.g[0-9a-f]{8}\.dirty$`, c.version())
}

// An unpacked archive has its number and a time, also inside another repository.
func TestVersionWithoutGit(t *testing.T) {
	c := newCheckout(t)
	c.run("sh", "-ec", "git archive --prefix=unpacked/ HEAD | tar -x")
	unpacked := checkout{t, filepath.Join(c.dir, "unpacked")}
	unpacked.run("touch", "-d", "@1000", numberFile)
	require.Equal(t, "0.4.0", unpacked.version())
	require.Equal(t, "1000", unpacked.run("tools/version.sh", "--time"))

	unpacked.write(".git", "no repository", 0o644)
	require.Regexp(t, `names no commit\n0\.4\.0$`, unpacked.version())
}

func TestTheChangelogHasASectionForTheVersion(t *testing.T) {
	text, err := os.ReadFile("../../" + numberFile)
	require.NoError(t, err)
	changelog, err := os.ReadFile("../../CHANGELOG.md")
	require.NoError(t, err)
	number, _, _ := strings.Cut(strings.TrimSpace(string(text)), "~")
	require.Contains(t, strings.Split(string(changelog), "\n"), "## "+number)
}
