package agenttest

import (
	"bytes"
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/assembly"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/wal"
	"pgsqlms/internal/sys/background"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// Agent is the agent's parts, with helpers for tests. Its host cannot start processes.
type Agent struct{ *assembly.Parts }

// LocalHost is this machine, on which no process can be started.
var LocalHost = system.LocalHost("", nil)

// testUser runs the test. It is the only one that a test can act as without root.
var testUser = runner.User{UID: uint32(os.Geteuid()), GID: uint32(os.Getegid())}

// New returns an agent for a promotion on node b, and its cluster with these private attributes.
func New(private map[string]string) (*Agent, *FakeCluster) {
	if private == nil {
		private = map[string]string{}
	}
	cluster := &FakeCluster{Attributes: private, ScoreOf: map[string]int{}, Status: map[string]string{}}
	log := ocf.NewLogger("pgsqlms", "pgsqld", nil, &bytes.Buffer{}, true)
	req := ocf.ParseRequest([]string{"promote"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b"}, time.Now())
	conf := action.Config{SyncGuard: true}
	a := &Agent{&assembly.Parts{
		Req: action.New(req, cluster), Conf: &conf, Log: log,
		Cluster:  cluster,
		LimitsOf: func(*assembly.Parts, background.Name) background.Limits { return background.Limits{} },
	}}
	a.Disk = &FakeDisk{}
	a.Host, a.Open = LocalHost, system.OpenLocal
	a.DB = &FakeInstance{OnEndsWithShutdown: func(context.Context, wal.Position) (bool, error) { return false, nil }}
	a.UseRunDir("/dev/null") // no state file can be written
	return a, cluster
}

// On returns an agent with this cluster and request, and a run-time directory.
func On(t *testing.T, cluster system.Cluster, req ocf.Request) *Agent {
	a, _ := New(nil)
	a.Cluster = cluster
	a.UseRequest(req)
	a.UseRunDir(t.TempDir())
	return a
}

// EverySecond returns an agent for a monitor with an interval of 1 s and this timeout in milliseconds.
func EverySecond(timeout string) *Agent {
	a, _ := New(nil)
	a.Req.Request = ocf.ParseRequest([]string{"monitor"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b",
		"OCF_RESKEY_CRM_meta_interval=1000", "OCF_RESKEY_CRM_meta_timeout=" + timeout,
	}, time.Now())
	return a
}

// MonitoredWith returns an agent for a recurring monitor on a node whose disk and CIB both have the record.
func MonitoredWith(
	t *testing.T, node, record string, private map[string]string,
) (*Agent, *FakeCluster, election.Record) {
	t.Helper()
	r, err := election.ParseRecord(record)
	require.NoError(t, err)
	a, c := New(private)
	a.Conf.Sync = metadata.SyncPrefer
	a.UseRequest(ocf.ParseRequest([]string{"monitor"}, []string{
		"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=" + node, "OCF_RESKEY_CRM_meta_interval=2000",
	}, time.Now()))
	a.Disk = &FakeDisk{stored: election.Stored{}.AfterSeeing(r)}
	a.Wire()
	c.ClusterState, c.Record = ThreeNodes(func(*crm.State) {}), record
	return a, c, r
}

// WithoutServer returns an agent with a data directory in which nothing runs.
func WithoutServer(t *testing.T) (*Agent, *FakeCluster) {
	a, cluster := New(map[string]string{})
	a.UseRunDir(t.TempDir())
	a.Conf.DataDir, a.Conf.Host, a.Conf.Port = t.TempDir(), t.TempDir(), 5432
	a.Conf.User = testUser
	a.UseInstance()
	return a, cluster
}

// UseRunDir gives the agent a directory for its files.
func (a *Agent) UseRunDir(dir string) {
	a.RunDir = dir
	a.Assemble()
}

// Assemble builds the parts. A test begins without a state file, which here stands for an empty state: see LoseState.
func (a *Agent) Assemble() {
	a.Parts.Assemble()
	a.State.IfLost = assembly.ActionState{}
}

// LoseState deletes the state file between two actions.
func (a *Agent) LoseState() {
	a.StateFile().Remove()
	a.Parts.Assemble()
}

// UseInstance gives the agent the real instance that its configuration describes.
func (a *Agent) UseInstance() {
	a.DB = a.Open(a.Conf.Instance())
	a.Wire()
}

// UseRequest replaces the request, and with it the name of the node.
func (a *Agent) UseRequest(req ocf.Request) { *a.Req = *action.New(req, a.Cluster) }

// NextAction replaces the request with one for this action on b, with these notify lists.
func NextAction(a *Agent, action string, lists ...string) {
	env := []string{"OCF_RESOURCE_INSTANCE=pgsqld", "OCF_RESKEY_CRM_meta_on_node=b"}
	for _, list := range append(lists, "active_uname=c a b") {
		env = append(env, "OCF_RESKEY_CRM_meta_notify_"+list)
	}
	a.Req.Request = ocf.ParseRequest([]string{action}, env, time.Now())
}

// Next ends the action. The agent then knows only what the state file has.
func (a *Agent) Next() {
	a.SaveState()
	a.Killed()
}

// Killed is Next for an action that was killed before it wrote the state file.
func (a *Agent) Killed() { a.Assemble() }

// Remembered returns the state as this action knows it.
func (a *Agent) Remembered() assembly.ActionState { return a.State.All().Get() }

// Remember changes the state, and does not write it.
func (a *Agent) Remember(change func(*assembly.ActionState)) { a.State.Update(change) }

// RememberNow changes the state and writes it.
func (a *Agent) RememberNow(change func(*assembly.ActionState)) { a.State.All().Save(change) }

// WriteState writes the state file.
func (a *Agent) WriteState() error { return a.State.Flush() }

// ReadState reads a state file.
func ReadState(f state.File) assembly.ActionState {
	return state.Open[assembly.ActionState](f, nil, nil).OnDisk()
}

// InBubble runs a test with package synctest's clock, on which waiting takes no time.
func InBubble(test func(*testing.T)) func(*testing.T) {
	return func(t *testing.T) { synctest.Test(t, test) }
}
