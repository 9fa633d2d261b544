//go:build lab

package pages

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// newHosts is a reader at three hosts that boot systemd, with the built package in root's home directory. The name of a
// test that uses it ends in OnHosts: tools/lab-test.sh gives it a run of its own, and "make cookbook" leaves it out.
func newHosts(t *testing.T, suffix string, hosts lab.Hosts) *reader {
	file, err := Package(root)
	require.NoError(t, err)
	r := inLab(t, suffix, lab.Config{Systemd: hosts, Files: []string{file}})
	r.Reader = OnHosts(r.ctx, r.Lab, root, r.log)
	return r
}

func (r *reader) installAgent() { require.NoError(r.t, r.InstallPackage()) }

// quickStart builds the quick start's cluster on hosts that have Debian's packages, and returns clients that write to it.
func (r *reader) quickStart() *clients {
	r.installAgent()
	require.NoError(r.t, r.QuickStart())
	return r.startClients()
}
