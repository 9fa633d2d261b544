//go:build realpg

package crm

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/election"
)

// addressCIB is the CIB of three nodes after `pgsqlms init` and two joins, in a file.
type addressCIB struct {
	*testing.T
	*Cluster
}

func newAddressCIB(t *testing.T) addressCIB {
	var nodes, states string
	for n := 1; n <= 3; n++ {
		nodes += fmt.Sprintf(`<node id="%d" uname="n%[1]d"/>`, n)
		states += fmt.Sprintf(
			`<node_state id="%d" uname="n%[1]d" in_ccm="true" crmd="online" join="member" expected="member"/>`, n)
	}
	file := filepath.Join(t.TempDir(), "cib.xml")
	require.NoError(t, os.WriteFile(file, []byte(`<cib crm_feature_set="3.0.14" validate-with="pacemaker-3.0" have-quorum="1" epoch="1" num_updates="0" admin_epoch="0">
		<configuration><crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
		<nodes>`+nodes+`</nodes><resources/><constraints/></configuration><status>`+states+`</status></cib>`), 0o644))
	c := addressCIB{t, New("", []string{"CIB_file=" + file})}
	r := NewResource{Name: "p", Node: "n1", VirtualIP: netip.MustParsePrefix("192.0.2.10/24"), IPAgent: AddressType}
	for _, change := range []Change{c.read().Create(r), Join(r.Clone(), "n2"), Join(r.Clone(), "n3")} {
		require.NoError(t, c.Apply(t.Context(), change))
	}
	return c
}

func (c addressCIB) tool(name string, args ...string) string {
	out, err := c.run(c.Context(), name, args...)
	require.NoError(c, err)
	return out
}

func (c addressCIB) read() CIB {
	cib, err := c.CIB(c.Context())
	require.NoError(c, err)
	return cib
}

func (c addressCIB) update() Update {
	cib := c.read()
	return cib.AddressesOf(cib.Resources[0]).UpdateOfOwn()
}

// promoted lets Pacemaker act on the scores and links of the nodes, and returns the primary. A node without a link has
// "down".
func (c addressCIB) promoted(scores [3]int, links [3]string) string {
	for n, score := range scores {
		for name, value := range map[string]string{
			ScoreAttribute("p"): strconv.Itoa(score), LinkAttribute("p-ip"): links[n],
		} {
			c.tool("crm_attribute", "--type", "status", "--node", fmt.Sprint("n", n+1), "--name", name,
				"--update", value)
		}
	}
	file := c.env[0][len("CIB_file="):]
	c.tool("crm_simulate", "--xml-file", file, "--simulate", "--save-output", file)
	found := regexp.MustCompile(`(?s).*(?:Promoted|Masters): \[ (\w+) \]`).FindStringSubmatch(
		c.tool("crm_simulate", "--xml-file", file))
	require.NotNil(c, found)
	return found[1]
}

func TestRealThePrimaryMovesOnlyToALink(t *testing.T) {
	c := newAddressCIB(t)
	scores := [3]int{election.ScoreBest, election.ScorePrimary, election.ScoreBest - election.ScoreStep}
	require.Equal(t, "n2", c.promoted(scores, [3]string{linkUp, linkUp, linkUp}))
	assert.Equal(t, "n2", c.promoted(scores, [3]string{linkDown, linkDown, linkDown}))
	scores[0] = election.ScoreNotConnected
	assert.Equal(t, "n2", c.promoted(scores, [3]string{linkUp, linkDown, linkDown}))
	scores[0] = election.ScoreBest
	assert.Equal(t, "n3", c.promoted(scores, [3]string{linkDown, linkDown, linkUp}))
}

func TestRealTheWinnerOfAnElectionNeedsNoLink(t *testing.T) {
	for winner := range 3 {
		const outvoted = election.ScoreFirstStart
		scores, links := [3]int{outvoted, outvoted, outvoted}, [3]string{linkUp, linkUp, linkUp}
		scores[winner], links[winner] = election.ScoreBest, linkDown
		assert.Equal(t, fmt.Sprint("n", winner+1), newAddressCIB(t).promoted(scores, links))
	}
}

func TestRealTheLinkRuleIsAddedOnce(t *testing.T) {
	c := newAddressCIB(t)
	before := c.read().Locations
	require.NoError(t, c.DeleteLocation(t.Context(), "p-ip-needs-link"))
	for range 2 {
		require.NoError(t, c.AddLinkRule(t.Context(), "p-ip"))
		assert.ElementsMatch(t, before, c.read().Locations)
	}
}

func TestRealAnIncompleteAddressIsUpdated(t *testing.T) {
	c := newAddressCIB(t)
	require.Empty(t, c.update().Lacks)
	assert.Equal(t, []Address{{Resource: "p-ip", IP: netip.MustParseAddr("192.0.2.10")}},
		c.read().LinkedAddresses("p", "n1"))
	assert.Empty(t, c.read().LocationsOf(Resource{Name: "p-ip"}))
	age := func() {
		c.tool("cibadmin", "--delete-all", "--force", "--xpath",
			`//*[@id="p-ip-failure-timeout" or @id="p-ip-needs-link"]`)
		c.tool("cibadmin", "--modify", "--xml-text", `<rsc_order id="p-ip-after-demote" kind="Mandatory"/>`)
	}
	resources := c.tool("cibadmin", "--query", "--xpath", "//primitive[@id='p-ip']/instance_attributes")
	age()
	assert.Empty(t, c.read().LinkedAddresses("p", "n1"))
	require.Len(t, c.update().Lacks, 3)
	require.NoError(t, c.Apply(t.Context(), c.update().Change))
	assert.Empty(t, c.update().Lacks)
	assert.Equal(t, resources, c.tool("cibadmin", "--query", "--xpath", "//primitive[@id='p-ip']/instance_attributes"))

	age()
	c.tool("cibadmin", "--create", "--scope", "configuration", "--xml-text",
		`<rsc_defaults><meta_attributes id="d"><nvpair id="d1" name="failure-timeout" `+
			`value="0"/></meta_attributes></rsc_defaults>`)
	require.Len(t, c.update().Lacks, 2, "the administrator's value stays")
	assert.NotContains(t, c.update().Change.XML, "failure-timeout")
}

func TestRealAResourceFromPAFIsCompleted(t *testing.T) {
	c := newAddressCIB(t)
	c.tool("cibadmin", "--replace", "--scope", "constraints", "--xml-text", "<constraints/>")
	c.tool("cibadmin", "--replace", "--scope", "resources", "--xml-text", `<resources>
		<clone id="c"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes>
		<primitive id="p" class="ocf" provider="heartbeat" type="pgsqlms">
		<meta_attributes id="n"><nvpair id="n1" name="resource-stickiness" value="10"/></meta_attributes>
		<operations><op id="a" name="monitor" interval="15s" role="Master" timeout="30s"/>
		<op id="b" name="monitor" interval="16s" timeout="5s"/></operations></primitive></clone>
		<primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"/></resources>`)
	c.tool("cibadmin", "--replace", "--scope", "constraints", "--xml-text", `<constraints>
		<rsc_colocation id="with" score="INFINITY" rsc="ip" with-rsc="c" with-rsc-role="Master"/>
		<rsc_order id="up" first="c" first-action="promote" then="ip" then-action="start"/></constraints>`)
	ops := []Op{
		{Name: "monitor", Role: RolePromoted, Interval: "1s", Timeout: "10s"},
		{Name: "monitor", Role: RoleUnpromoted, Interval: "2s", Timeout: "10s"}, {Name: "start", Timeout: "60s"},
	}
	updates := func() []Update {
		cib := c.read()
		return append(cib.AddressesOf(cib.Resources[0]).Completions(), cib.CloneUpdate(cib.Resources[0], ops, 1002))
	}
	for _, u := range updates() {
		require.NoError(t, c.Apply(t.Context(), u.Change), u.Change.XML)
	}
	for _, u := range updates() {
		assert.Empty(t, u.Lacks)
	}
	require.NoError(t, c.Apply(t.Context(), JoinAll("c", []string{"n1", "n2"})))
	cib := c.read()
	r, found := cib.Resources[0], ""
	for _, op := range r.Ops {
		found += op.Title() + " " + op.Interval + " " + op.Timeout + ", "
	}
	assert.Equal(t, "monitor Promoted 1s 30s, monitor 2s 10s, start 0s 60s, ", found)
	assert.Equal(t, []int{2000, 5, 2}, []int{r.Stickiness(), cib.MigrationThreshold(r), len(cib.Orders)})
	assert.True(t, cib.AwaitsJoin(r, "n3"))
}
