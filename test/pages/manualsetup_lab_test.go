//go:build lab && cookbook

package pages

import (
	"regexp"
	"strings"

	"github.com/stretchr/testify/require"
)

const manualSetupEL = "manual-setup-el.md"

var (
	// nameOnEL is a row of that page's table: a name on Debian, and the one on Enterprise Linux.
	nameOnEL  = regexp.MustCompile("(?m)^\\| `(.+)` \\| `(.+)` \\|$")
	startOpts = regexp.MustCompile(`(?m)^ *start_opts=.*\n`)
)

// tryManualSetupEL goes back and forth between the two manual setups, as the one for Enterprise Linux says.
func (r *reader) tryManualSetupEL() {
	r.t.Helper()
	r.perform(task{manualSetupEL, "2. PostgreSQL"})
	r.tryWithNamesOfEL("2")
	r.perform(task{manualSetupEL, "3. The remaining steps"})
	r.tryWithNamesOfEL("3456")
}

// tryWithNamesOfEL goes through the Debian page's steps with these numbers, without its logging and its start_opts.
func (r *reader) tryWithNamesOfEL(numbers string) {
	r.t.Helper()
	var pairs []string
	for _, row := range nameOnEL.FindAllStringSubmatch(read(r.t, "docs/"+manualSetupEL), -1) {
		pairs = append(pairs, row[1], row[2])
	}
	names := strings.NewReplacer(pairs...)
	page := read(r.t, "docs/manual-setup.md")
	steps, err := parse(page)
	require.NoError(r.t, err)
	for _, s := range steps {
		if !strings.Contains(numbers, s.task[:1]) || s.script == blockUnder(page, "Logging") {
			continue
		}
		s.script = names.Replace(startOpts.ReplaceAllString(s.script, ""))
		require.NoError(r.t, r.do(s), "docs/manual-setup.md:%d\n%s", s.line, s.script)
	}
}
