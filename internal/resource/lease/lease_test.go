package lease

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
	"pgsqlms/internal/resource/nodereport"
)

func TestTheLeaseOutlastsWhatCorosyncTolerates(t *testing.T) {
	const s = time.Second
	assert.Equal(t, Terms{Open: 7 * s, Shut: 21 * s}, TermsFor(6600*time.Millisecond, 10*s))
	assert.Equal(t, Terms{Open: 5 * s, Shut: 19 * s}, TermsFor(3300*time.Millisecond, 10*s))
}

func TestTheTermsAreInANameThatPostgreSQLDoesNotCut(t *testing.T) {
	node, terms := strings.Repeat("n", 200), TermsFor(time.Hour, time.Hour)
	name := terms.SessionName(node, 1)
	assert.Less(t, len(name), 64)
	read, err := TermsIn(name, node)
	require.NoError(t, err)
	assert.Equal(t, terms, read)
	_, err = TermsIn(name, "another")
	assert.Error(t, err)
}

const suitable = `<cib><configuration><crm_config><cluster_property_set id="o">
	<nvpair id="1" name="have-watchdog" value="true"/><nvpair id="2" name="stonith-watchdog-timeout" value="10"/>
	<nvpair id="3" name="stonith-enabled" value="true"/><nvpair id="4" name="no-quorum-policy" value="stop"/>
	</cluster_property_set></crm_config>
	<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
	<resources><clone id="pgsqld-clone"><primitive id="pgsqld" class="ocf" type="pgsqlms">
	<instance_attributes id="a"><nvpair id="p" name="pgport" value="5432"/></instance_attributes>
	</primitive></clone></resources><constraints></constraints></configuration></cib>`

func TestWhatRulesALeaseOut(t *testing.T) {
	unsuitable := func(old, now string) error {
		cib, err := crm.ParseCIB(strings.Replace(suitable, old, now, 1))
		require.NoError(t, err)
		return Unsuitable(cib, cib.Resources[0])
	}
	require.NoError(t, unsuitable("", ""))
	const parameter = `name="pgport" value="5432"`
	for _, c := range [][3]string{
		{`value="10"`, `value="0"`, "watchdogs"},
		{`"stonith-enabled" value="true"`, `"stonith-enabled" value="false"`, "watchdogs"},
		{`value="stop"`, `value="freeze"`, "no-quorum-policy"},
		{`<node id="3" uname="n3"/>`, ``, "fewer than three"},
		{`<constraints>`, `<constraints><rsc_location id="b" rsc="pgsqld-clone" node="n3" score="-INFINITY"
			resource-discovery="never"/>`, "fewer than three"},
		{parameter, `name="sync" value="prefer"`, "neither auto nor strict"},
		{parameter, `name="sync" value="off"`, "neither auto nor strict"},
		{parameter, `name="sync_guard" value="false"`, "sync_guard"},
		{parameter, `name="sync_outsiders" value="barman"`, "outside the cluster"},
		{parameter, `name="pause_restore_command" value="false"`, "pause_restore_command"},
		{parameter, `name="pghost" value="localhost"`, "pghost"},
		{`</resources>`, `<primitive id="fs" class="ocf" type="Filesystem"/></resources>`, "the resource fs"},
	} {
		assert.ErrorContains(t, unsuitable(c[0], c[1]), c[2], c[1])
	}
}

func TestWhenTheVotesDoNotProtectEveryCommit(t *testing.T) {
	unprotected := func(fields string) error {
		record, err := election.ParseRecord("serial=2 timeline=2 " + fields)
		require.NoError(t, err)
		return Unprotected(&record, "n1", []string{"n1", "n2", "n3"})
	}
	require.NoError(t, unprotected("node=n1 sync=n1:1:n2,n3"))
	for fields, why := range map[string]string{
		"node=n2 sync=n2:1:n1,n3":                         "not the primary",
		"node=n1 sync=n1:1:n2,n3 next=n2:1:n1,n3:2@0/500": "not the primary",
		"node=n1 sync=n1:1:n2,n3 lowered=off":             "synchronous_commit",
		"node=n1 sync=n1:1:n2,barman":                     "do not wait",
		"node=n1 sync=n1:0":                               "do not wait",
	} {
		assert.ErrorContains(t, unprotected(fields), why, fields)
	}
	assert.ErrorContains(t, unprotected("node=n1"), "do not wait", "a record without a rule")
}

func TestEveryStandbyHasToBeKnownToKeepItsList(t *testing.T) {
	tests := map[string]nodereport.SelfTest{"n2": {KeepsHosts: new(true)}, "n3": {KeepsHosts: new(false)}, "n4": {}}
	require.NoError(t, Unconfined(tests, []string{"n2"}))
	for _, node := range []string{"n3", "n4", "n5"} {
		assert.ErrorContains(t, Unconfined(tests, []string{"n2", node}), node)
	}
}
