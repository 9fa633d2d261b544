package pcs

import (
	"cmp"
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/setup/plan"
	"pgsqlms/internal/commands/setup/setuptest"
	"pgsqlms/internal/crm"
)

func nodeList(nodes ...string) (text string) {
	for _, node := range nodes {
		text += "node {\nname: " + node + "\nring0_addr: " + node + "\n}\n"
	}
	return text
}

const example = "node {\nname: node1\nring0_addr: 127.0.0.1\n}\n"

// newPlanner returns a planner whose pcs runs a script, and appends its arguments and its input to the file PATH.calls.
func newPlanner(t *testing.T, script string) *planner {
	b := setuptest.NewBuilder(t)
	setuptest.Write(t, b.Root+program, "#!/bin/sh\necho \"$@\" \"<$(cat)\" >>\"$0.calls\"\n"+script)
	require.NoError(t, os.Chmod(b.Root+program, 0o700))
	return &planner{Builder: &b, timeouts: timeoutsOf(Virtual, 3),
		Nodes: []string{"n1", "n2", "n3"}, Machines: Virtual,
		Password: func(context.Context) (string, error) { return "made up", nil }}
}

func TestTheTimeoutsFitTogether(t *testing.T) {
	for nodes := leastNodes; nodes <= 32; nodes++ {
		for _, kind := range []Machines{Virtual, Physical} {
			chosen := timeoutsOf(kind, nodes)
			assert.Greater(t, chosen.sbd.Timeout, chosen.token)

			// With Corosync's own coefficient and pings, a stall may last the detection less two and a half pings.
			usual := map[Machines]time.Duration{Virtual: 3 * time.Second, Physical: time.Second}[kind] +
				time.Duration(nodes-2)*650*time.Millisecond
			assert.Less(t, chosen.detection, usual*22/10)
			assert.GreaterOrEqual(t, chosen.detection-600*time.Millisecond, usual*22/10-usual*5/8)
			assert.Equal(t, kind == Virtual, chosen.sbd.Delay > chosen.lossWithoutLease(), "%d %s nodes", nodes, kind)
		}
	}
}

func TestTheDowntimeIsToldWithAndWithoutTheLease(t *testing.T) {
	assert.Contains(t, timeoutsOf(Virtual, 3).describe(Virtual, ""), "about 11 s, or 20 s if the primary holds no lease")
}

func fails(text string) string { return "echo 'Error: " + text + "' >&2; exit 1" }

// warns answers "pcs cluster corosync NODE" as pcs 0.12.4 does, which has one error for all causes.
func warns(text string) string {
	return `echo "Warning: ` + text + `" >&2; ` + fails("Unable to perform operation on any available node/host")
}

// withoutFile has the answers to "pcs cluster corosync NODE" about a new node.
var withoutFile = map[string]string{
	"pcs 0.12.3": fails("Error connecting - (HTTP error: 400)"),
	"pcs 0.12.4": warns("$3: Unable to read Corosync configuration '/etc/corosync/corosync.conf': " +
		"No such file or directory"),
	"pcs 0.12.4 with an older pcsd": warns("$3: Unable to read corosync.conf"),
}

func TestOnlyTheExampleClusterIsReplaced(t *testing.T) {
	hasExample, refusesN2 := "echo '"+example+"'", fails("n2: in a cluster")
	for version, none := range withoutFile {
		for name, c := range map[string]struct{ onN2, onN3, unforced, refusal, calls string }{
			"no cluster":    {onN2: none, calls: "token=3000 <"},
			"unknown words": {onN2: fails("it is new"), calls: "token=3000 <"},
			"the example":   {onN2: hasExample, unforced: refusesN2, calls: "token=3000 --force <"},
			"a remote node": {
				onN2: hasExample, unforced: fails("n2: in a cluster\nError: n3: in a cluster"),
				refusal: "pcs: n2: in a cluster; n3: in a cluster",
			},
			"a refusal in unknown words": {onN2: hasExample, unforced: fails("n3 is used"), refusal: "pcs: n3 is used"},
			"another": {
				onN2: fails("Unable to connect"), onN3: "echo '" + nodeList("a", "b") + "'",
				refusal: "n3 is in a cluster of a, b",
			},
			"no answer": {
				onN2: hasExample, onN3: warns("n3: Connection timeout"), unforced: refusesN2,
				refusal: "cannot tell whether n3 is in a cluster: pcs: Unable to perform operation on any available " +
					"node/host; warning: n3: Connection timeout; pcs: n2: in a cluster",
			},
		} {
			t.Run(version+"/"+name, func(t *testing.T) {
				p := newPlanner(t, `case "$*" in *"corosync n2") `+c.onN2+`;; *"corosync n3") `+cmp.Or(c.onN3, none)+
					";; *corosync*) "+none+";; *--force) ;; *) "+c.unforced+";; esac")
				p.addSetup()
				err := p.Steps[0].Do(t.Context(), nil)
				calls := setuptest.ContentOf(t, p.Root+program+".calls")
				if c.refusal != "" {
					require.EqualError(t, err, c.refusal)
					assert.NotContains(t, calls, "--force")
				} else {
					require.NoError(t, err)
					assert.Contains(t, calls, c.calls)
				}
			})
		}
	}
}

func TestAResumedRunOverwritesNoOtherCluster(t *testing.T) {
	for version, none := range withoutFile {
		for onN3, synced := range map[string]bool{
			"echo '" + nodeList("n1", "n2", "n3") + "'":         true,
			"echo '" + nodeList("n3", "n4", "n5") + "'":         false,
			warns("n3: Connection timeout"):                     false,
			fails("Unable to read /etc/corosync/corosync.conf"): false, // on this node
		} {
			p := newPlanner(t, `case "$*" in *n3) `+onN3+";; *corosync*) "+none+";; esac")
			p.addSync()
			assert.Equal(t, synced, p.Steps[0].Do(t.Context(), nil) == nil, "%s: %s", version, onN3)
			calls := setuptest.ContentOf(t, p.Root+program+".calls")
			assert.Equal(t, synced, strings.Contains(calls, "cluster sync"), "%s: %s", version, onN3)
		}
	}
}

func TestThePasswordReachesNoCommandLine(t *testing.T) {
	p := newPlanner(t, "")
	p.addLogin()
	require.NoError(t, p.Steps[0].Do(t.Context(), nil))
	assert.Equal(t, "host auth n1 n2 n3 -u hacluster <made up\n", setuptest.ContentOf(t, p.Root+program+".calls"))
}

func TestThePasswordIsAskedForOnceBeforeAnyCall(t *testing.T) {
	p, asked := newPlanner(t, ""), 0
	p.Password = func(context.Context) (string, error) {
		asked++
		assert.NoFileExists(t, p.Root+program+".calls")
		return "made up", nil
	}
	p.addRemoval()
	p.addLogin()
	for _, step := range p.Steps {
		require.NoError(t, step.Do(t.Context(), nil))
	}
	assert.Equal(t, 1, asked)
}

// pcs writes its key in each case, even if init is gone by then.
func TestOnlyAnInterruptedCreationLeavesItsMarkToALaterKey(t *testing.T) {
	interrupted, cancel := context.WithCancel(t.Context())
	cancel()
	for name, c := range map[string]struct {
		ctx   context.Context
		setUp string
		begun bool
	}{
		"interrupted": {interrupted, "true", true},
		"failed":      {t.Context(), "false", false},
		"done":        {t.Context(), "true", false},
	} {
		p := newPlanner(t, `case "$*" in *corosync*) echo '`+example+"';; *) "+c.setUp+";; esac")
		p.addSetup()
		_ = p.Steps[0].Do(c.ctx, nil)
		setuptest.Write(t, p.Root+crm.CorosyncKey, "key")
		require.NoError(t, os.Chtimes(p.Root+crm.CorosyncKey, time.Time{}, time.Now().Add(time.Minute)))
		_, begun := p.readMark()
		assert.Equal(t, c.begun, begun, name)
	}
}

func TestAClusterOnThisNodeIsNeverReplaced(t *testing.T) {
	const withResource = `<cib><configuration><resources><primitive id="a"/></resources></configuration></cib>`
	for name, c := range map[string]struct{ corosync, cib, refusal string }{
		"other nodes":             {nodeList("n1", "n2"), "", "this node is in a cluster of n1, n2"},
		"an example that is used": {example, withResource, "Pacemaker has a configuration on this node"},
		"the same, stopped":       {nodeList("n3", "n2", "n1"), withResource, ""},
		"added to a cluster":      {nodeList("n1", "n2", "n3"), "", "this node has the configuration of a cluster"},
	} {
		p := newPlanner(t, "")
		require.NoError(t, p.Apply(plan.FileEdit("", p.mark().Path, "of a cluster before")))
		require.NoError(t, os.Chtimes(p.mark().Path, time.Time{}, time.Unix(1, 0)))
		setuptest.Write(t, p.Root+crm.CorosyncKey, "key")
		setuptest.Write(t, p.Root+crm.CorosyncFile, c.corosync)
		if c.cib != "" {
			setuptest.Write(t, p.Root+crm.CIBFile, c.cib)
		}
		Plan(t.Context(), p.Builder, p.Options)
		assert.Empty(t, p.Steps, name)
		assert.Equal(t, c.refusal, setuptest.RefusalsIn(p.Plan)[:len(c.refusal)], name)
		assert.Equal(t, c.refusal != "", p.Refused(), name)
	}
}

func TestTheStoredMarkIsRead(t *testing.T) {
	p := newPlanner(t, "")
	setuptest.Write(t, p.Root+crm.CorosyncKey, "key")
	setuptest.Write(t, p.Root+"/var/lib/pgsqlms/new-cluster",
		setuptest.ContentOf(t, "../../../../test/released/testdata/stored/0.6.0/new-cluster"))
	kind, begun := p.readMark()
	assert.Equal(t, []any{Virtual, true}, []any{kind, begun})
}

func TestAResumedRunRefusesAnotherKindOfMachines(t *testing.T) {
	for asked, refused := range map[Machines]bool{"": false, Physical: false, Virtual: true} {
		p := newPlanner(t, "")
		p.Nodes = nil // so that no name is looked up
		setuptest.Write(t, p.Root+crm.CorosyncKey, "key")
		setuptest.Write(t, p.Root+crm.CorosyncFile, "")
		setuptest.Write(t, p.mark().Path, string(Physical))
		p.Machines = asked
		Plan(t.Context(), p.Builder, p.Options)
		assert.Equal(t, refused, strings.Contains(setuptest.RefusalsIn(p.Plan), "for physical machines"), asked)
	}
}
