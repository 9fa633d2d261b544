package systemd

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

var (
	printableParts = []string{"a", "ä", " ", `"`, "'", `\`, `\n`, "%", "%h", "$x", "#", ";", "=", "`", "[Service]"}
	otherParts     = []string{"\n", "\r", "\t", "\x1b", "\xff", "\u2028", "\n[Service]\nExecStartPre=-"}
)

func text(parts ...[]string) *rapid.Generator[string] {
	var all []string
	for _, some := range parts {
		all = append(all, some...)
	}
	return rapid.Map(rapid.SliceOfN(rapid.SampledFrom(all), 1, 5), func(drawn []string) string {
		return strings.Join(drawn, "")
	})
}

func TestAPathStaysOneLineOfAUnit(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		parent := "/" + text(printableParts).Draw(t, "parent")
		line, exact := MountDependency(parent)
		require.True(t, exact)
		require.True(t, IsMountDependency(line))
		require.False(t, strings.HasSuffix(line, `\`), "that would continue the line")

		path := parent + "/" + text(printableParts).Draw(t, "name") + text(otherParts).Draw(t, "control") + "/below"
		instead, exact := MountDependency(path)
		require.False(t, exact)
		require.Equal(t, line, instead)
		require.False(t, IsMountDependency(mountsSetting+path))
	})
}

func TestSystemdReadsTheSamePaths(t *testing.T) {
	if _, err := exec.LookPath("systemd-analyze"); err != nil {
		t.Skip("systemd is not installed")
	}
	unit, want := "[Service]\nExecStart=/bin/true\n[Unit]\nDefaultDependencies=no\n", map[string]bool{}
	for seed := range 300 {
		path := "/" + text(printableParts).Example(seed)
		line, _ := MountDependency(path)
		unit, want[path] = unit+line+"\n", true
	}
	file := filepath.Join(t.TempDir(), "paths.service")
	require.NoError(t, os.WriteFile(file, []byte(unit), 0o600))
	verify := exec.Command("systemd-analyze", "verify", "--man=no", file)
	verify.Env = []string{"SYSTEMD_LOG_LEVEL=debug"} // prints the unit as it was read
	out, _ := verify.Output()
	read := map[string]bool{}
	for _, found := range regexp.MustCompile(`(?m)^\t+RequiresMountsFor: (.*) \(origin-file\)$`).FindAllStringSubmatch(
		string(out), -1) {
		read[found[1]] = true
	}
	assert.Equal(t, want, read)
}

func TestOtherLinesAreNoMountDependency(t *testing.T) {
	for _, line := range []string{
		"", "/a", "[Service]", "ExecStartPre=/a", mountsSetting, mountsSetting + `/a\`, mountsSetting + "/a /b",
		mountsSetting + "/%h",
	} {
		assert.False(t, IsMountDependency(line), line)
	}
}

func TestACommandHasOnlyPlainWords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		word := "15-" + text(printableParts, otherParts).Draw(t, "word") + "a"
		line, err := Command("/bin/a", word)
		require.Equal(t, regexp.MustCompile(`^15-a+$`).MatchString(word), err == nil)
		require.True(t, err != nil || line == "/bin/a "+word)
	})
}
