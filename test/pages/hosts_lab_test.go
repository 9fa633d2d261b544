//go:build lab

package pages

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// newHosts is a reader at three hosts that boot systemd, with the built package in root's home directory. The name of a
// test that uses it ends in OnHosts: tools/lab-test.sh gives it a run of its own, and "make cookbook" leaves it out.
func newHosts(t *testing.T, suffix string, hosts lab.Hosts) *reader {
	return newHostsWithSpares(t, suffix, hosts, 0)
}

// newHostsWithSpares also has the hosts n4, n5 and so on, which do not count as the cluster's: see lab.Lab.Cluster.
func newHostsWithSpares(t *testing.T, suffix string, hosts lab.Hosts, spares int) *reader {
	return atHosts(t, suffix, lab.Config{Systemd: hosts, Nodes: 3 + spares})
}

func atHosts(t *testing.T, suffix string, config lab.Config) *reader {
	file, err := Package(root)
	require.NoError(t, err)
	config.Files = []string{file}
	r := inLab(t, suffix, config)
	r.Reader = OnHosts(r.ctx, r.Cluster(r.VIP(), "n1", "n2", "n3"), root, r.log)
	r.rename(packageOnPages, filepath.Base(file))
	return r
}

func (r *reader) installAgent() { require.NoError(r.t, r.InstallPackage()) }

// quickStart builds the quick start's cluster on hosts that have Debian's packages, and returns clients that write to
// it. Kept hosts that have the cluster already are used as they are.
func (r *reader) quickStart() *clients {
	built := filepath.Join(r.Dir(), "quick-start-done")
	if _, err := os.Stat(built); err == nil {
		return r.clientsOf(clientLogin())
	}
	r.installAgent()
	require.NoError(r.t, r.QuickStart())
	c := r.startClients()
	require.NoError(r.t, os.WriteFile(built, nil, 0o600))
	return c
}

// part runs a subtest, in which r.t is the subtest's. A failure ends the whole test, since each part needs the cluster
// of the one before.
func (r *reader) part(name string, do func()) {
	whole := r.t
	passed := whole.Run(name, func(t *testing.T) {
		r.t = t
		defer func() { r.t = whole }()
		do()
	})
	if !passed {
		whole.FailNow()
	}
}
