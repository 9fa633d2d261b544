package tiers

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// listed returns the lines that tools/test-parts.sh prints.
func listed(t *testing.T, args ...string) []string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command("tools/test-parts.sh", args...)
	cmd.Dir, cmd.Stderr = "../..", &stderr
	out, err := cmd.Output()
	require.NoError(t, err, stderr.String())
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

// A night has the parts of a release, and a week has each other part once.
func TestAWeekHasEachPart(t *testing.T) {
	var all []string
	for _, line := range listed(t) {
		require.Regexp(t, `^\S+ (alone|beside) \S`, line)
		all = append(all, strings.Fields(line)[0])
	}
	assert.ElementsMatch(t, all, listed(t, "night", "1", "2", "3", "4", "5", "6", "7"))
	release, night := listed(t, "release"), listed(t, "night", "7")
	assert.Subset(t, night, release)
	assert.Len(t, night, len(release)+(len(all)-len(release))/7)
}

func TestThePageNamesEachPartOfARelease(t *testing.T) {
	_, section, _ := strings.Cut(read(t, "docs/dev/testing.md"), "\n## The release test\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for _, name := range listed(t, "release") {
		assert.Contains(t, section, "`"+name+"`")
	}
}
