package crm

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// withLease returns a cluster of n1 with the device of the resource db, and more resources.
func withLease(t *testing.T, resources string) CIB {
	cib, err := ParseCIB("<cib>" + strings.Replace(NewLeaseDevice("db").XML, "<resources>",
		`<resources><clone id="c"><primitive id="db" type="pgsqlms"/></clone>`+resources, 1) + "</cib>")
	require.NoError(t, err)
	return cib
}

func TestTheDeletionOfAResourceTakesItsLease(t *testing.T) {
	cib := withLease(t, `<clone id="d"><primitive id="other" type="pgsqlms"/></clone>`)
	assert.Equal(t, []string{"c", "db-lease", "db-lease-level-1", "db-lease-level-2"},
		cib.DeletionOf(Resource{Name: "db", Clone: "c"}).ids)
	assert.Equal(t, []string{"d"}, cib.DeletionOf(Resource{Name: "other", Clone: "d"}).ids)
}

func TestALeaseMayEndTheWaitForTheWatchdog(t *testing.T) {
	cib := withLease(t, "")
	cib.Properties = map[string]string{"have-watchdog": "true", "stonith-watchdog-timeout": "10"}
	wait, always := cib.WatchdogWaitFor("n1")
	assert.NotZero(t, wait)
	assert.False(t, always)
}

func TestTheLevelsOfTheLeaseHideALaterDevice(t *testing.T) {
	cib := withLease(t, "")
	cib.NodeNames = []string{"n1"}
	assert.Empty(t, cib.HiddenByLease())
	cib = withLease(t, `<primitive id="bmc" class="stonith" type="fence_ipmilan"/>`)
	cib.NodeNames = []string{"n1"}
	assert.Equal(t, []string{"bmc"}, cib.HiddenByLease())
	assert.Equal(t, []string{"db-lease", "db-lease-level-1", "db-lease-level-2"}, cib.leaseIDs(cib.Resources[0]))
}

func TestTheLevelOfADeletedDeviceIsNotTheAdministrators(t *testing.T) {
	for id, mayGet := range map[string]bool{"db-lease-level-2": true, "fl-n1-2": false} {
		cib, err := ParseCIB(`<cib crm_feature_set="3.16.2"><configuration><fencing-topology><fencing-level id="` + id +
			`" target-pattern=".*" index="2" devices="watchdog"/></fencing-topology></configuration></cib>`)
		require.NoError(t, err)
		cib.Properties = map[string]string{"have-watchdog": "true", "stonith-watchdog-timeout": "10"}
		assert.Equal(t, mayGet, cib.MayGetLeaseDevice("db"), id)
	}
}
