package topology

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
)

// cibWith returns a CIB of three nodes, with attributes of n3 and constraints.
func cibWith(t *testing.T, attributes map[Attribute]string, constraints string) crm.CIB {
	t.Helper()
	pairs := ""
	for name, value := range attributes {
		pairs += `<nvpair name="` + name.Of("db") + `" value="` + value + `"/>`
	}
	cib, err := crm.ParseCIB(`<cib><configuration><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/>
		<node id="3" uname="n3"><instance_attributes>` + pairs + `</instance_attributes></node></nodes>
		<resources><clone id="db-clone"><primitive id="db" class="ocf" provider="heartbeat" type="pgsqlms"/></clone></resources>
		<constraints>` + constraints + `</constraints></configuration></cib>`)
	require.NoError(t, err)
	return cib
}

func TestAttributes(t *testing.T) {
	cib := cibWith(t, map[Attribute]string{Priority: " -5", NoSync: "Yes", NoLoadBalance: "1", Upstream: "n2",
		Delay: "1h0m0s"}, "")
	assert.Equal(t, Topology{
		{Name: "n1"}, {Name: "n2"},
		{Name: "n3", Priority: -5, NoSync: true, NoLoadBalance: true, Upstream: "n2", Delay: time.Hour},
	}, Read(cib, crm.State{}, "db"))
	assert.False(t, Read(cib, crm.State{}, "db").Node("n3").MayBePrimary())
}

func TestAWrongValueCountsAsUnset(t *testing.T) {
	for attribute, values := range map[Attribute][]string{
		Priority: {"high", "1.5", "99999999999999999999"}, NoSync: {"ture"}, NoLoadBalance: {"2"},
		Upstream: {"n3", "n4"}, Delay: {"60", "-1s"},
	} {
		for _, value := range values {
			n := Read(cibWith(t, map[Attribute]string{attribute: value}, ""), crm.State{}, "db").Node("n3")
			require.Len(t, n.Mistakes, 1, "%s=%s", attribute, value)
			assert.Equal(t, Node{Name: "n3", Mistakes: []Mistake{{attribute.Of("db"), value, n.Mistakes[0].Expected}}},
				n)
		}
	}
}

func TestConstraints(t *testing.T) {
	rule := func(id string) string {
		return `<rsc_location id="` + id + `" rsc="db-clone"><rule id="r" role="Promoted" score="-INFINITY">
			<expression attribute="site" operation="eq" value="far"/></rule></rsc_location>`
	}
	holds := crm.State{
		Bans: []crm.Ban{{ID: "r", Resource: "db-clone", Node: "n3", Score: -crm.Infinity, Promoted: true}},
	}
	for name, c := range map[string]struct {
		constraint string
		state      crm.State
		needsState bool
		want       Node
	}{
		"a ban of the role": {
			constraint: `<rsc_location id="c" rsc="db-clone" node="n3" role="Master" score="-INFINITY"/>`, want: Node{
				BannedBy: "c",
			},
		},
		"a preference": {
			constraint: `<rsc_location id="c" rsc="db-clone" node="n3" role="Promoted" score="-100"/>`,
		},
		"a ban of the instance": {constraint: `<rsc_location id="c" rsc="db-clone" node="n3" score="-INFINITY"/>`,
			want: Node{KeptOff: true}},
		"a ban by crm_resource": {
			constraint: `<rsc_location id="cli-ban-db-clone-on-n3" rsc="db-clone" node="n3" score="-INFINITY"/>`,
		},
		"a rule that holds":         {constraint: rule("c"), state: holds, needsState: true, want: Node{BannedBy: "c"}},
		"a rule that does not hold": {constraint: rule("c"), needsState: true},
		"the agent's own ban":       {constraint: rule(crm.PromotionBanID("db-clone", "n3")), state: holds},
		"no PostgreSQL": {
			constraint: `<rsc_location id="c" rsc="db-clone" node="n3" score="-INFINITY" resource-discovery="never"/>`,
			want:       Node{OnlyVotes: true},
		},
	} {
		t.Run(name, func(t *testing.T) {
			cib := cibWith(t, nil, c.constraint)
			got := Read(cib, c.state, "db").Node("n3")
			c.want.Name = "n3"
			assert.Equal(t, c.want, got)
			assert.Equal(t, c.needsState, NeedsState(cib, "db"))
			assert.Equal(t, c.want.BannedBy == "" && !c.want.OnlyVotes, got.MayBePrimary())
		})
	}
}

func TestWhoIsLeftOut(t *testing.T) {
	nodes := Topology{
		{Name: "n1"}, {Name: "banned", BannedBy: "c"}, {Name: "late", Delay: time.Hour}, {Name: "nosync", NoSync: true},
		{Name: "votes", OnlyVotes: true},
	}
	assert.Equal(t, []string{"nosync"}, append(nodes, Node{Name: "off", KeptOff: true}).Successors("n1"))
	assert.False(t, nodes.AnyCandidate(map[string]int{"n1": -1, "banned": 1000, "late": 0}))
	assert.True(t, nodes.AnyCandidate(map[string]int{"n1": 0}))
	assert.True(t, nodes.AnyCandidate(map[string]int{"banned": 1001}), "it is the primary")
	assert.Equal(t, []string{"late", "nosync", "votes"}, nodes.Unsynchronized(func(string) bool { return false }))
	assert.Equal(t, []string{"nosync", "votes"}, nodes.Unsynchronized(func(string) bool { return true }))
}

func TestSuccessorsInAnOptInCluster(t *testing.T) {
	for constraint, want := range map[string][]string{
		`<rsc_location id="c" rsc="db-clone" node="n2" score="0"/>`: {"n2"},
		`<rsc_location id="c" rsc="db-clone"><rule id="r" score="0"><expression attribute="db" ` +
			`operation="defined"/></rule></rsc_location>`: {"n2", "n3"},
	} {
		cib := cibWith(t, nil, constraint)
		cib.Properties = map[string]string{"symmetric-cluster": "false"}
		assert.Equal(t, want, Read(cib, crm.State{}, "db").Successors("n1"), constraint)
	}
}

func TestWhichNodesCountForTheDefaultOfSync(t *testing.T) {
	for id, want := range map[string]string{
		"by-the-administrator": "prefer", "cli-ban-db-clone-on-n3": "strict", crm.JoinBanID("db-clone", "n3"): "strict",
		crm.KeptBanID("db-clone", "n3"): "strict",
	} {
		cib := cibWith(t, nil, `<rsc_location id="`+id+`" rsc="db-clone" node="n3" score="-INFINITY"/>`)
		assert.Equal(t, want, Read(cib, crm.State{}, "db").AutoSync(), id)
	}
	assert.Equal(t, "strict", Topology{}.AutoSync(), "the nodes are not known")
}
