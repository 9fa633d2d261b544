package nodestatus_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/crm"
)

func TestTheDelayIsWrittenOnlyWhenItDiffers(t *testing.T) {
	a, cluster := agenttest.New(map[string]string{"CRM_meta_on_node": "b"})
	cibHas := func(value string, quorum bool) {
		var err error
		cluster.Configuration, err = crm.ParseCIB(`<cib><configuration><nodes><node uname="b"><instance_attributes>
			<nvpair name="pgsqld-apply-delay" value="` + value + `"/></instance_attributes></node></nodes></configuration></cib>`)
		require.NoError(t, err)
		cluster.Configuration.Quorum = quorum
	}
	const untouched, key = "untouched", "b pgsqld-apply-delay"
	expect := func(delay time.Duration, want, why string) {
		cluster.Attributes[key] = untouched
		a.Delay.Publish(t.Context(), delay)
		assert.Equal(t, want, cluster.Attributes[key], why)
	}
	cibHas("1h0m0s", true)
	expect(0, untouched, "an ordinary monitor does not look")
	a.Delay.Note(cluster.Configuration)
	expect(0, "", "a leftover is deleted")
	expect(time.Hour, untouched, "the CIB has it already")

	cibHas("1h0m0s", false)
	expect(time.Minute, untouched, "no quorum")
	cibHas("1h0m0s", true)
	cluster.Failing = errors.New("no answer")
	expect(time.Minute, untouched, "the CIB cannot be read")
	cluster.Failing = nil
	expect(time.Minute, "1m0s", "the next monitor tries again")
	expect(time.Minute, untouched, "nothing has changed")
}
