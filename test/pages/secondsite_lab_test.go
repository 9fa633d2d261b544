//go:build lab

package pages

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// sites are the quick start's cluster, and a second one in a subnet of its own.
type sites struct {
	*reader
	first, second *lab.Lab
}

func TestSecondSiteOnHosts(t *testing.T) {
	r := newHostsWithSpares(t, "z", lab.HostsInstalled, 3)
	s := sites{r, r.Lab, r.Cluster("198.51.100.10", "n4", "n5", "n6")}
	r.rename("init --nodes n4", "init --machines physical --nodes n4")
	r.part("first site", func() { r.quickStart() })
	r.part("machines", s.prepareMachines)
	r.part("build", func() {
		r.typed("n1", 1, "--force demotes", "pgsqlms site follow 198.51.100.10 --yes")
		inUse{r, s.clientsAt(s.first)}.apply(task{"second-site.md", "Build the standby site"})
	})
	r.part("standby", s.staysStandby)
	r.part("switchover", s.switchOverAndBack)
	r.part("loss", s.loseFirst)
	r.part("return", s.returnFirst)
	r.part("failover", func() {
		c := s.clientsAt(s.second)
		c.failOver("pull")
		r.sqlOn(c.write(), "create table after_failover ()")
		r.asked("n1", 0, "", `su - postgres -c 'psql -c "table after_failover"'`)
	})
}

const routeToSecond = "ip route replace 198.51.100.0/24 dev eth0"

// prepareMachines moves the spare hosts to their subnet.
func (s sites) prepareMachines() {
	for _, host := range []string{"n1", "n2", "n3", lab.Client} {
		s.as(host, routeToSecond)
	}
	spares := []string{"n4", "n5", "n6"}
	s.prepareSpare(spares...)
	require.NoError(s.t, s.run(step{words: spares, together: true, script: `
		ip -4 address flush dev eth0; ip address add 198.51.100.$(uname -n | tr -d n)/24 dev eth0; ip route add 192.0.2.0/24 dev eth0
		sed -i '/ n[456]$/s/192.0.2/198.51.100/' /etc/hosts`}))
}

// clientsAt starts clients that write to another cluster's address.
func (r *reader) clientsAt(cluster *lab.Lab) *clients {
	defer func(own *lab.Lab) { r.Lab = own }(r.Lab)
	r.Lab = cluster
	return r.clientsOf(clientLogin())
}

// typed runs a command that is on no page, and expects an exit code and a text. asked repeats it until it has both.
func (r *reader) typed(node string, code int, text, command string) {
	r.t.Helper()
	r.expect(step{words: []string{node}, script: command, code: code}, text)
}

// stallPostmaster delays new connections for longer than status would wait.
const stallPostmaster = "pid=$(head -1 /var/lib/postgresql/15/main/postmaster.pid); kill -STOP $pid; (sleep 3; kill " +
	"-CONT $pid) & "

// staysStandby wants the standby site to be healthy, and neither a command nor a promotion score to promote a node
// there.
func (s sites) staysStandby() {
	s.asked("n1", 0, "it has no primary yet", "pgsqlms site follow 198.51.100.10 --dry-run --verbose")
	s.as("n4", "crm_resource -r pgsqld-clone --meta -p target-role -v Started; attrd_updater -n master-pgsqld -N n4 "+
		"-U 1000; crm_resource --wait")
	s.asked("n5", 0, "PGSQLMS OK - standby of the site", "pgsqlms status --output nagios")
	s.asked("n5", 0, "", "pgsqlms check")
	s.typed("n5", 0, "nothing to do", "pgsqlms site follow 192.0.2.10 --yes")
	s.typed("n5", 1, "is the standby of the site", "pgsqlms switchover --yes")
	s.typed("n5", 0, "restarted: n6", "pgsqlms restart n6 --yes")
	s.typed("n5", 1, "a primary answers at 192.0.2.10", stallPostmaster+"pgsqlms site promote --dry-run --output json")
	assert.NotContains(s.t, s.said, "what only n5 has received")

	for _, n := range s.second.Nodes() {
		s.as(n.Name, "ip route delete 192.0.2.0/24")
	}
	s.asked("n5", 2, "no WAL arrives", "pgsqlms status --output nagios")
	for _, n := range s.second.Nodes() {
		s.as(n.Name, "ip route add 192.0.2.0/24 dev eth0")
	}
	s.asked("n5", 0, "all is well", "pgsqlms status")
}

func (s sites) noteLSN(context.Context, string) error {
	_, lsn, found := strings.Cut(s.said, "--lsn ")
	if !found {
		return errors.New("no LSN in " + s.said)
	}
	s.rename("LSN", strings.TrimSpace(lsn))
	return nil
}

// switchOverAndBack also takes the way back before the promotion.
func (s sites) switchOverAndBack() {
	s.faults = map[string]func(context.Context, string) error{"note": s.noteLSN}
	before := s.clientsAt(s.first)
	began := time.Now()
	s.typeForth(task{"second-site.md", "Switch over between sites"})
	after := s.clientsAt(s.second)
	s.t.Logf("clients write at the second site after %.1f s", time.Since(began).Seconds())
	assert.Empty(s.t, after.lostRows(before.Stop()))

	for _, promoted := range []string{"n4", "n1"} {
		written := s.sqlOn(after.write(), "select pg_current_wal_lsn()")
		for _, n := range s.Nodes() { // the page asks for no lag
			s.answers(n.Name, "select (pg_last_wal_replay_lsn() >= '"+written+"')::text", "true")
		}
		s.asked("n4", 0, "all is well", "pgsqlms status")
		s.typed("n4", 0, "--lsn ", "pgsqlms site follow 192.0.2.10 --yes")
		require.NoError(s.t, s.noteLSN(s.ctx, ""))
		s.typed(promoted, 0, "this is the active site", "pgsqlms site promote --lsn LSN --yes")
	}
	assert.Empty(s.t, s.clientsAt(s.first).lostRows(after.Stop()))
	s.asked("n2", 0, "Quorum Standby", "pgsqlms status")
	s.asked("n4", 0, "all is well", "pgsqlms status")
}

func (s sites) loseFirst() {
	before := s.clientsAt(s.first)
	s.sqlOn(before.write(), "create table kept ()")
	s.asked("n4", 0, "", `su - postgres -c 'psql -c "table kept"'`)
	for _, n := range slices.Backward(s.Nodes()) {
		require.NoError(s.t, s.PullCord(s.ctx, n.Name))
	}
	began := time.Now()
	s.typed("n5", 1, "without --lsn it is lost", "pgsqlms site promote --lsn F/0 --yes")
	s.asked("n5", 2, "no WAL arrives", "pgsqlms status --output nagios")
	s.asked("n4", 0, "both sites will take writes", "pgsqlms site promote --dry-run --output json")
	s.typeForth(task{"second-site.md", "Fail over to the second site"})
	lost := s.clientsAt(s.second).lostRows(before.Stop())
	s.t.Logf("clients write at the second site after %.1f s, %d rows lost", time.Since(began).Seconds(), len(lost))
}

// returnFirst boots the lost site, which commits on its own before it follows.
func (s sites) returnFirst() {
	for _, n := range s.Nodes() {
		require.NoError(s.t, s.PlugCord(s.ctx, n.Name))
	}
	s.awaitWhole()
	primary, err := s.Primary(s.ctx)
	require.NoError(s.t, errors.Join(err, s.onAll(routeToSecond)))
	s.sqlOn(primary, "create table lost ()")
	inUse{s.reader, s.clientsAt(s.second)}.apply(task{"second-site.md", "Bring a lost site back"})
	assert.Contains(s.t, s.said, "(pg_rewind, ")
	s.asked("n2", 0, "all is well", "pgsqlms status")
	assert.Equal(s.t, "kept", s.sqlOn("n3", "select tablename from pg_tables where tablename in ('kept', 'lost')"))
}
