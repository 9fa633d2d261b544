//go:build lab && matrix

package pages

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
	"pgsqlms/test/scenario"
)

// Each node gets the package of an earlier minor version, and then the newest again. Each time one command has all
// nodes run it, with one switchover, while clients write.
func TestMinorUpgradeOfPostgreSQL(t *testing.T) {
	r := newReader(t, "mu", lab.Config{Sync: true})
	for _, deb := range r.twoMinorVersions() {
		file, err := os.ReadFile(deb)
		require.NoError(t, err)
		for _, n := range r.Nodes() {
			require.NoError(t, r.WriteFile(n.Name, "/root/postgresql.deb", file, 0o644, ""))
			r.as(n.Name, "DEBIAN_FRONTEND=noninteractive dpkg -i /root/postgresql.deb")
		}
		want, err := r.Run(r.ctx, "n1", "dpkg-query", "--showformat=${Version}", "--show", "postgresql-"+r.major())
		require.NoError(t, err)
		r.restartsPending()
		for _, n := range r.Nodes() {
			found, err := r.SQL(r.ctx, n.Name, "show server_version")
			require.NoError(t, err)
			require.Contains(t, found, want, n.Name)
		}
		t.Logf("all nodes run %s", want)
	}
}

// restartsPending types the command of upgrades.md, and wants one promotion.
func (r *reader) restartsPending() {
	timelines := func() string {
		primary, err := r.Primary(r.ctx)
		require.NoError(r.t, err)
		marks, err := r.SQL(r.ctx, primary,
			"select string_agg('x', '') from pg_ls_waldir() where name like '%.history'")
		require.NoError(r.t, err)
		return marks
	}
	before := timelines()
	runner := scenario.Runner{Lab: r.Lab, Pinned: true, Steady: time.Second}
	result, err := runner.Run(r.ctx,
		scenario.Scenario{Name: "minor upgrade", Inject: func(ctx context.Context, _ *scenario.Play) error {
			said, err := r.Run(ctx, "n1", "pgsqlms", "restart", "--pending", "--yes")
			r.t.Log(said)
			return err
		}})
	require.NoError(r.t, err)
	require.Empty(r.t, result.Complaints())
	require.Len(r.t, timelines(), len(before)+1)
	r.t.Logf("no write for %s", result.Gap.Length().Round(time.Millisecond))
}

// twoMinorVersions gets the oldest and the newest package that this machine's apt knows: that of the last point
// release, and a security update.
func (r *reader) twoMinorVersions() []string {
	const script = `versions=$(apt-cache madison "$0" | awk '{ print $3 }')
(mkdir 1 && cd 1 && apt-get download "$0=$(echo "$versions" | tail -n 1)")
(mkdir 2 && cd 2 && apt-get download "$0=$(echo "$versions" | head -n 1)")`
	get := exec.CommandContext(r.ctx, "sh", "-ec", script, "postgresql-"+r.major())
	get.Dir = r.t.TempDir()
	out, err := get.CombinedOutput()
	require.NoError(r.t, err, "%s", out)
	debs, err := filepath.Glob(filepath.Join(get.Dir, "*", "*.deb"))
	require.NoError(r.t, err)
	require.Len(r.t, debs, 2)
	require.NotEqual(r.t, filepath.Base(debs[0]), filepath.Base(debs[1]),
		"apt knows one version only: add a source that has another")
	return debs
}
