//go:build lab

package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/test/lab"
)

// The commands of the manual setup for Debian, word for word, and the same for crmsh.
const (
	withPcs = `
cib=$(mktemp)
pcs cluster cib "$cib"
pcs -f "$cib" resource defaults update migration-threshold=5 resource-stickiness=10
pcs -f "$cib" resource create pgsqld ocf:heartbeat:pgsqlms \
    bindir=/usr/lib/postgresql/15/bin pgdata=/var/lib/postgresql/15/main pghost=/var/run/postgresql \
    start_opts="-c config_file=/etc/postgresql/15/main/postgresql.conf" \
    op start timeout=60s op stop timeout=60s op promote timeout=30s op demote timeout=120s \
    op monitor interval=1s timeout=10s role=Promoted op monitor interval=2s timeout=10s role=Unpromoted \
    op notify timeout=60s promotable
pcs -f "$cib" resource meta pgsqld-clone notify=true resource-stickiness=2000
pcs -f "$cib" resource create pgsqld-ip ocf:heartbeat:IPaddr2 ip=192.0.2.10 cidr_netmask=24 op monitor interval=2s meta failure-timeout=30s
pcs -f "$cib" constraint colocation add pgsqld-ip with Promoted pgsqld-clone
pcs -f "$cib" constraint order promote pgsqld-clone then start pgsqld-ip symmetrical=false kind=Mandatory
pcs -f "$cib" constraint order demote pgsqld-clone then stop pgsqld-ip symmetrical=false kind=Optional
pcs cluster cib-push "$cib"
rm "$cib"
`
	withCrmsh = `
    primitive pgsqld ocf:heartbeat:pgsqlms \
        params bindir=/usr/lib/postgresql/15/bin pgdata=/var/lib/postgresql/15/main pghost=/var/run/postgresql \
               start_opts="-c config_file=/etc/postgresql/15/main/postgresql.conf" \
        op start timeout=60s interval=0 op stop timeout=60s interval=0 \
        op promote timeout=30s interval=0 op demote timeout=120s interval=0 \
        op monitor interval=1s timeout=10s role=Promoted op monitor interval=2s timeout=10s role=Unpromoted \
        op notify timeout=60s interval=0
    clone pgsqld-clone pgsqld meta promotable=true notify=true resource-stickiness=2000
    primitive pgsqld-ip IPaddr2 params ip=192.0.2.10 cidr_netmask=24 op monitor interval=2s meta failure-timeout=30s
    colocation ip-with-primary inf: pgsqld-ip pgsqld-clone:Promoted
    order promote-then-ip Mandatory: pgsqld-clone:promote pgsqld-ip:start symmetrical=false
    order demote-then-ip Optional: pgsqld-clone:demote pgsqld-ip:stop symmetrical=false
    commit
`
)

// The resources that the manual setup's commands create with pcs and with crmsh become ready, in a cluster that has a
// fence device and databases and nothing else.
func TestResourcesCreatedAsInTheQuickStart(t *testing.T) {
	page, err := os.ReadFile("../../docs/manual-setup.md")
	require.NoError(t, err)
	c := beginBare(t, 3)
	t.Run("pcs", func(t *testing.T) {
		require.Contains(t, string(page), withPcs)
		defer c.shell(t, "pcs resource delete "+lab.VIPResource+"\npcs resource delete pgsqld")
		c.shell(t, withDBus+c.here(withPcs))
		c.assertAsInTheQuickStart(t)
	})
	t.Run("crmsh", func(t *testing.T) {
		c.shell(t, "crm configure <<'END'\n"+c.here(withCrmsh)+"END\n")
		c.assertAsInTheQuickStart(t)
	})
}

// init completes the resource that pcs has created, without a restart. Later it restores a deleted colocation.
func TestInitCompletesAResourceOfPcs(t *testing.T) {
	c := beginBare(t, 3)
	c.shell(t, withDBus+c.here(withPcs))
	require.NoError(t, c.WaitWhole(c.ctx))
	c.markLogs()
	c.before = c.look()
	complete := func(node string) string {
		return c.run(node, "sh", "-c", "echo made-up >/root/password; pgsqlms init --yes --password-file /root/password")
	}
	awaitNoWarning := func() {
		for _, n := range c.Nodes() {
			c.await("check is content on "+n.Name, func() error {
				if said := c.command(n.Name, "check", "--strict"); said.Code != 0 {
					return errors.New(said.Stdout)
				}
				return nil
			})
		}
	}
	for _, node := range []string{"n1", "n2", "n3", "n1", "n2"} {
		t.Log(complete(node))
	}
	awaitNoWarning()

	c.run("n1", "cibadmin", "--delete", "--xpath", "//rsc_colocation")
	assert.Contains(t, c.command("n2", "check").Stdout, "lacks the colocation")
	assert.Contains(t, complete("n1"), "the colocation with the primary")
	awaitNoWarning()
	now := c.look()
	assert.Equal(t, c.before.timeline, now.timeline)
	assert.Empty(t, c.restarted(now))
	c.run("n1", "pgsqlms", "switchover", "--yes", "n2")
	assert.Contains(t, c.run("n2", "ip", "-o", "address"), " "+c.VIP()+"/")
}

// alwaysWarned is what pcs says whenever defaults are set, and of every clone.
var alwaysWarned = regexp.MustCompile(
	`Warning: (Defaults do not apply to resources which override them with their own defined values|Meta attributes ` +
		`of [a-z /]+ are not validated)`)

// withDBus starts what every machine with systemd has: from Pacemaker 3.0.1 on pcs cannot have an agent's parameters
// checked without it.
const withDBus = "mkdir -p /run/dbus; dbus-daemon --system --fork --nopidfile >/dev/null 2>&1\n"

// here puts this lab's names for the page's.
func (c *cluster) here(commands string) string {
	names := []string{
		"pgsqld-ip", lab.VIPResource, "192.0.2.10", c.VIP(), "/15/",
		"/" + filepath.Base(filepath.Dir(c.PGData())) + "/",
	}
	if c.Config().Suite == "bullseye" { // as the page says for Pacemaker before 2.1
		names = append(names, "Unpromoted", "Slave", "Promoted", "Master")
	}
	return strings.NewReplacer(names...).Replace(commands)
}

// shell runs a script on a node. The script fails the test when a command in it does.
func (c *cluster) shell(t *testing.T, script string) {
	t.Helper()
	result, err := c.Exec(c.ctx, c.any(), lab.ExecOptions{Dir: "/root"}, "/bin/sh", "-exc", script)
	require.NoError(t, err)
	require.Zero(t, result.Code, "%s%s", result.Stdout, result.Stderr)
	said := alwaysWarned.ReplaceAllString(result.Stdout+result.Stderr, "")
	require.NotRegexp(t, `(?i)\b(warning|deprecated)\b`, said)
}

// assertAsInTheQuickStart wants what the manual setup says that crm_mon shows.
func (c *cluster) assertAsInTheQuickStart(t *testing.T) {
	t.Helper()
	require.NoError(t, c.WaitWhole(c.ctx))
	status, err := c.Status(c.ctx)
	require.NoError(t, err)
	var scores []string
	for _, node := range status.Nodes {
		scores = append(scores, node.Score)
	}
	assert.ElementsMatch(t, []string{"1001", "1000", "990"}, scores)
	assert.Empty(t, status.Failures)
	assert.Zero(t, status.Fencings)
}

// beginBare gives a test a cluster of its own that has a fence device and databases, but no resource.
func beginBare(t *testing.T, nodes int) *cluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(interrupted, testBound)
	t.Cleanup(cancel)
	l, err := lab.Up(ctx, lab.Config{
		Name: labName() + "b", Nodes: nodes, Agent: agentUnderTest(t), NoResources: true, Sync: nodes > 1, Tied: true,
	}, nil)
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, l.Down(context.WithoutCancel(ctx))) })
	c := &cluster{Lab: l, t: t, ctx: ctx, logs: map[string]int64{}}
	t.Cleanup(func() {
		if t.Failed() {
			c.collectLogs()
		}
	})
	return c
}
