//go:build lab && cookbook

package pages

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// Each site is a cluster of two nodes: a new site, a planned change, the loss of the link, and a promotion by force.
func TestTwoClustersAsSites(t *testing.T) {
	config := lab.Config{Nodes: 2, RestToken: true, Params: map[string]string{"sync": "strict"}}
	a := newReader(t, "ta", config)
	require.NoError(t, a.write(a.primary(t), "create table t (what text)"))
	config.StandbyOf = a.Config().Name
	b := newReader(t, "tb", config)

	require.NoError(t, b.await([]string{"standby b1 b2", "idle"}))
	b.typed("b1", 0, "this cluster is the standby of the site", "pgsqlms site follow "+a.VIP()+" --yes")
	a.commits("1-first")
	b.followsWith(a, "1-first")

	t.Log("a planned change")
	a.typed("n1", 0, "pgsqlms site promote --lsn ", "pgsqlms site follow "+b.VIP()+" --yes")
	_, lsn, _ := strings.Cut(a.said, "--lsn ")
	b.typed("b2", 0, "this is the active site", "pgsqlms site promote --yes --lsn "+strings.TrimSpace(lsn))
	b.commits("2-planned")
	a.followsWith(b, "1-first 2-planned")

	t.Log("the link is lost, and the way back")
	require.NoError(t, b.CutSites(b.ctx))
	b.commits("3-lost")
	a.asked("n1", 0, "both sites will take writes", "pgsqlms site promote --dry-run")
	a.typed("n1", 0, "this is the active site", "pgsqlms site promote --yes --allow-data-loss")
	a.commits("3-kept")
	require.NoError(t, b.HealSites(b.ctx))
	b.returnsTo(a)
	b.followsWith(a, "1-first 2-planned 3-kept")

	t.Log("by force, while the other primary answers")
	b.typed("b1", 1, "a primary answers at "+a.VIP(), "pgsqlms site promote --yes")
	b.followsWith(a, "1-first 2-planned 3-kept")
	b.typed("b1", 0, "this is the active site", "pgsqlms site promote --force --yes --allow-data-loss")
	require.NoError(t, b.shows("a primary answers at "+a.VIP()))
	a.commits("4-lost")
	b.commits("4-forced")
	a.returnsTo(b)
	a.followsWith(b, "1-first 2-planned 3-kept 4-forced")
}

// health returns the command that asks a node's health check, and prints the status line.
func health(path string) string {
	return `printf 'GET ` + path + ` HTTP/1.0\r\n\r\n' | pgsqlms http | head -1`
}

// commits waits until the cluster is a healthy active site, and writes a row.
func (r *reader) commits(row string) {
	r.t.Helper()
	require.NoError(r.t, r.await([]string{"ready"}))
	primary := r.primary(r.t)
	require.NoError(r.t, r.write(primary, "insert into t values ('"+row+"')"))
	r.asked(primary, 0, "200", health("/primary"))
	for _, n := range r.Nodes() {
		r.asked(n.Name, 0, "503", health("/standby-leader"))
	}
}

// followsWith waits until the cluster is a healthy standby of the active site, and each node has exactly these rows.
func (r *reader) followsWith(active *reader, rows string) {
	r.t.Helper()
	for _, n := range r.Nodes() {
		r.asked(n.Name, 0, "["+rows+"]",
			`runuser -u postgres -- psql -Atc "select '[' || string_agg(what, ' ' order by what) || ']' from t"`)
		r.asked(n.Name, 0, "PGSQLMS OK - standby of the site at "+active.VIP(), "pgsqlms status --output nagios")
		r.asked(n.Name, 0, "200", health("/standby-leader"))
		r.asked(n.Name, 0, "503", health("/primary"))
	}
	active.asked(active.primary(r.t), 0, "all is well", "pgsqlms status")
}

// returnsTo makes a site that has commits of its own the standby of the one that has taken over.
func (r *reader) returnsTo(active *reader) {
	r.t.Helper()
	r.typed(r.Nodes()[0].Name, 1, "pgsqlms rejoin, on ", "pgsqlms site follow "+active.VIP()+" --yes")
	for _, n := range r.Nodes() { // a rejoin refuses while the agent stops the instance
		require.NoError(r.t, r.await([]string{"diverged " + n.Name, "stopped " + n.Name, "idle"}))
	}
	for _, n := range r.Nodes() {
		r.typed(n.Name, 0, "streams from", "pgsqlms rejoin --yes --checkpoint")
	}
}

func (r *reader) write(node, sql string) error {
	_, err := r.Run(r.ctx, node, "runuser", "-u", "postgres", "--", "psql", "-c", sql)
	return err
}
