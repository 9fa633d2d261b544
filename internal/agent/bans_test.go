package agent

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/crm"
)

type hostWithCIB struct {
	system.Host
	saved time.Time
}

func (h *hostWithCIB) CIBSaved() (time.Time, error) { return h.saved, nil }

func TestAMonitorRemovesStaleBans(t *testing.T) {
	a, cluster := agenttest.New(nil)
	host := &hostWithCIB{Host: a.Host}
	a.Host, a.Req.Deadline = host, time.Now().Add(time.Minute)
	a.Wire()
	var err error
	cluster.Configuration, err = crm.ParseCIB(`<cib><configuration>
		<resources><clone id="pgsqld-clone"><primitive id="pgsqld" type="pgsqlms"/></clone></resources><constraints>
		<rsc_location id="pgsqlms-unheard-pgsqld-clone-on-b" rsc="pgsqld-clone"/>
		<rsc_location id="pgsqlms-crashed-pgsqld-clone-on-c" rsc="pgsqld-clone">
			<rule id="r" score="-INFINITY"><expression attribute="#uname" operation="eq" value="c"/></rule>
		</rsc_location></constraints></configuration></cib>`)
	require.NoError(t, err)
	left := func(saved time.Time, quorum bool) []string {
		host.saved, cluster.Configuration.Quorum = saved, quorum
		cluster.KeptDown, cluster.SteppedBack = "pgsqld-clone c", "pgsqld-clone b"
		actionsOn(a.Parts).removeStaleBans(t.Context())
		a.Voter.AllowPromotion(t.Context())
		return []string{cluster.KeptDown, cluster.SteppedBack}
	}
	both, old := []string{"pgsqld-clone c", "pgsqld-clone b"}, time.Now().Add(-time.Hour)
	assert.Equal(t, both, left(time.Now(), true), "a handover may be under way")
	assert.Equal(t, both, left(old.Add(-time.Hour), false), "no quorum")
	assert.Equal(t, []string{"", ""}, left(old, true))
	assert.Equal(t, both, left(old, true), "the CIB is not read again until it changes")
}
