//go:build lab

package pages

import (
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// packageOnPages is what the pages call the built package.
const packageOnPages = "pgsqlms_VERSION_amd64.deb"

// newHosts is a reader at three hosts that boot systemd, with the built package in root's home directory. The name of a
// test that uses it ends in OnHosts: tools/lab-test.sh gives it a run of its own, and "make cookbook" leaves it out.
func newHosts(t *testing.T, suffix string, hosts lab.Hosts) *reader {
	packages, err := filepath.Glob(root + "/dist/pgsqlms_*_" + runtime.GOARCH + ".deb")
	require.NoError(t, err)
	require.Len(t, packages, 1, `expected one package in dist: run "make packages"`)
	r := inLab(t, suffix, lab.Config{Systemd: hosts, Files: packages})
	r.here = strings.NewReplacer(packageOnPages, filepath.Base(packages[0]))
	return r
}

// installAgent does what step 1 of the quick start leaves to do on hosts that have Debian's packages.
func (r *reader) installAgent() {
	script := "dpkg --install " + packageOnPages + "; echo hacluster:" + password + " | chpasswd"
	require.NoError(r.t, r.run(step{words: []string{"n1", "n2", "n3"}, together: true, script: script}))
}

// quickStart builds the quick start's cluster on hosts that have Debian's packages, and returns clients that write to it.
func (r *reader) quickStart() *clients {
	r.installAgent()
	r.tryAbout("quickstart.md", func(heading string) bool { return heading != "1. Packages" })
	return r.startClients()
}
