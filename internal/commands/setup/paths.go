package setup

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/text/console"
	"pgsqlms/internal/text/shell"
)

// checkPaths refuses a layout, or more paths of the instance, that could be taken for something else: for an option, or
// for a further line of a script. They go into the CIB, command lines and messages, and a database superuser can choose
// them. It reports whether all pass.
func (p *Planner) checkPaths(more ...string) bool {
	l, fine := p.Layout, true
	for _, path := range append([]string{l.BinDir, l.DataDir, l.ConfigFile, l.HBAFile}, more...) {
		if !filepath.IsAbs(path) || console.Clean(path) != path {
			p.Checks.Fail("paths", "", fmt.Sprintf("the instance uses %q", path),
				"an absolute path of printable characters", "rename it, and correct the setting that names it")
			fine = false
		}
	}
	// Debian's tools accept no other names.
	if major, name := p.DebianName(l); major != "" &&
		(strings.Trim(major, "0123456789") != "" || !IsName(name) || name[0] == '-') {
		p.Checks.Fail("paths", "", fmt.Sprintf("the configuration is in %q", filepath.Dir(l.ConfigFile)),
			"MAJOR/NAME at the end, with a name of letters, digits, dots, hyphens and underscores",
			"rename that directory")
		fine = false
	}
	return fine
}

// WithoutConfigFile returns start_opts without the option that names postgresql.conf.
func WithoutConfigFile(startOpts string) (string, error) {
	words, err := datadir.SplitOptions(startOpts)
	var kept []string
	for n, word := range words {
		name, _, _ := strings.Cut(strings.ReplaceAll(word, "-", "_"), "=")
		if !slices.Contains([]string{"config_file", "_cconfig_file", "__config_file"}, name) {
			kept = append(kept, word)
		} else if n > 0 && words[n-1] == "-c" {
			kept = kept[:len(kept)-1]
		}
	}
	return shell.Exact(kept...), err
}
