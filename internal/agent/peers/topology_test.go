package peers_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
)

type host struct {
	system.Host
	now, saved time.Time
}

func (h *host) Now() time.Time               { return h.now }
func (h *host) CIBSaved() (time.Time, error) { return h.saved, nil }

func TestAMonitorReadsAgainAfterAChangeOrAWhile(t *testing.T) {
	a, cluster := agenttest.New(nil)
	h := &host{Host: a.Host, now: time.Now()}
	a.Host = h
	a.Wire()
	constraints := ""
	priorityAfter := func(value string) (int, error) {
		var err error
		cluster.Configuration, err = crm.ParseCIB(`<cib><configuration><nodes><node uname="b"><instance_attributes>
			<nvpair name="pgsqld-priority" value="` + value + `"/></instance_attributes></node></nodes>
			<resources><clone id="c"><primitive id="pgsqld" class="ocf" provider="heartbeat" type="pgsqlms"/></clone></resources>
			<constraints>` + constraints + `</constraints></configuration></cib>`)
		require.NoError(t, err)
		found, err := a.Nodes.Recent(t.Context())
		return found.Node("b").Priority, err
	}
	expect := func(value string, want int, why string) {
		got, err := priorityAfter(value)
		require.NoError(t, err)
		assert.Equal(t, want, got, why)
	}
	expect("1", 1, "the first read")
	expect("2", 1, "nothing shows a change")
	h.now = h.now.Add(timing.VerifyInterval)
	expect("2", 2, "a minute has passed, and the CIB has no file")
	h.saved = h.now
	expect("3", 3, "the CIB was saved")
	h.now = h.now.Add(timing.VerifyInterval)
	expect("4", 3, "without a rule the file tells of a change")
	constraints = `<rsc_location id="l" rsc="c"><rule id="r" role="Promoted" score="-INFINITY">
		<expression attribute="pingd" operation="lt" value="1"/></rule></rsc_location>`
	h.now = h.now.Add(9 * time.Minute)
	expect("7", 7, "Pacemaker may be unable to save the CIB")
	h.now = h.now.Add(timing.VerifyInterval)
	expect("4", 4, "a rule may have begun to hold")

	h.saved, cluster.Failing = h.now, errors.New("no answer")
	got, err := priorityAfter("5")
	require.ErrorIs(t, err, cluster.Failing)
	assert.Equal(t, 4, got, "what was read last")
	cluster.Failing = nil
	_, err = priorityAfter("6")
	require.Error(t, err, "a slow CIB does not slow every monitor")
	h.now = h.now.Add(10 * time.Second)
	expect("6", 6, "a failed read is repeated")
}
