package deadlines

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent"
	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/test/sim/host"
	"pgsqlms/test/sim/machine"
	"pgsqlms/test/sim/postgres"
)

const (
	timeout = 20 * time.Second // of each action
	forever = time.Hour
)

// node is the one of two nodes on which a test runs actions. PostgreSQL is down on the other one.
type node struct {
	*machine.Node
	t       *testing.T
	servers *postgres.Cluster
	host    *host.Host
	cluster *agenttest.FakeCluster
	faults  faults
	delays  map[string]time.Duration // of calls, by their names

	// Of the last action:
	log   string
	calls map[string]int
	took  time.Duration
}

func onPrimary(t *testing.T, name string, test func(*node)) { on(t, name, "n1", "n2", test) }
func onStandby(t *testing.T, name string, test func(*node)) { on(t, name, "n2", "n1", test) }

func on(t *testing.T, name, own, other string, test func(*node)) {
	t.Run(name, agenttest.InBubble(func(t *testing.T) {
		w := machine.New(1, 2)
		defer w.Close()
		n := &node{
			Node: w.Node(own), t: t, servers: postgres.New(w, postgres.Config{}), delays: map[string]time.Duration{},
		}
		_, n.cluster = agenttest.New(nil)
		n.host = host.New(w, host.Config{
			Run:      func(*machine.Process, string, []string) int { return 0 }, // no background process interferes
			CIBSaved: func(m *machine.Node) (time.Time, error) { return m.Now(), nil },
			IsOn:     postgres.IsOn,
		})[n.Index]
		w.OnCall = func(c machine.Call) time.Duration {
			n.calls[c.Name]++
			return n.delays[c.Name]
		}
		for _, m := range w.Nodes {
			m.Boot()
			n.servers.StartByHand(m)
		}
		require.True(t, w.RunUntil(forever, func() bool { return n.servers.StreamsFrom(w.Node("n2")) != nil }))
		n.servers.StopByHand(w.Node(other), pg.Fast)
		w.Run(time.Minute)
		test(n)
	}))
}

// The meta attributes that describe a transition, or a kind of action.
const (
	clone      = "clone=0,clone_max=2,master_max=1,notify=true"
	recurring  = "interval=15000"
	alone      = "notify_active_uname=n2,notify_slave_uname=n2,notify_promote_uname=n2"
	election   = "notify_active_uname=n1 n2,notify_slave_uname=n1 n2,notify_promote_uname=n2"
	demotion   = "notify_active_uname=n1 n2,notify_master_uname=n1,notify_slave_uname=n2,notify_demote_uname=n1"
	switchover = demotion + ",notify_promote_uname=n2"

	prePromote  = "notify_type=pre,notify_operation=promote"
	postPromote = "notify_type=post,notify_operation=promote"
	preDemote   = "notify_type=pre,notify_operation=demote"
)

// exits runs an action, which must end before its timeout and with that code.
func (n *node) exits(want ocf.ExitCode, action string, meta ...string) {
	n.t.Helper()
	environ := []string{"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_crm_feature_set=3.16.1", "OCF_RESKEY_pgdata=/data"}
	always := fmt.Sprintf("%s,timeout=%d,on_node=%s", clone, timeout.Milliseconds(), n.Name)
	for attribute := range strings.SplitSeq(strings.Join(append([]string{always}, meta...), ","), ",") {
		environ = append(environ, "OCF_RESKEY_CRM_meta_"+attribute)
	}
	var log strings.Builder
	var code ocf.ExitCode
	n.calls = map[string]int{}
	began := n.World.Elapsed()
	p := n.Start(action, func(p *machine.Process) int {
		open := func(c pg.Config) system.Postgres { return faultyServer{n.servers.Open(p)(c), n.faults} }
		sys := system.System{Host: n.host.For(p), Cluster: slowCluster{n.cluster, p}, Open: open}
		code = agent.RunOn(p.Context(), sys, agent.Process{
			Args: []string{action}, Environ: environ, Stdout: io.Discard, Stderr: &log, Terminal: true,
			Started: n.World.Now(),
		})
		return int(code)
	})
	inTime := n.World.RunUntil(timeout, func() bool { return !p.Alive() })
	n.log, n.took = log.String(), n.World.Elapsed()-began
	require.True(n.t, inTime, "Pacemaker would have killed it:\n%s", n.log)
	require.NotContains(n.t, n.log, "the operating system did not answer", "it waited where no deadline reaches")
	require.Equal(n.t, want, code, n.log)
}

func (n *node) says(text string) {
	n.t.Helper()
	require.Contains(n.t, n.log, text)
}

func (n *node) runs() bool { return n.servers.Running(n.Node) }

func (n *node) stops() {
	n.t.Helper()
	n.exits(ocf.Success, "stop")
	require.False(n.t, n.runs())
}
