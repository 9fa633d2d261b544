package drill

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/cli"
	"pgsqlms/internal/commands/shared/diagnosis"
	"pgsqlms/internal/commands/shared/writer"
	"pgsqlms/internal/crm"
)

// withAddress returns the diagnosis of a resource whose virtual IP has that agent, or that has none.
func withAddress(t *testing.T, agent string) *diagnosis.Diagnosis {
	var address, colocation string
	if agent != "" {
		address = `<primitive id="a" type="` + agent + `"><instance_attributes id="i">
			<nvpair name="ip" value="192.0.2.9"/></instance_attributes></primitive>`
		colocation = `<rsc_colocation id="l" rsc="a" with-rsc="c" with-rsc-role="Promoted" score="INFINITY"/>`
	}
	cib, err := crm.ParseCIB(`<cib><configuration><resources><clone id="c"><primitive id="p" type="pgsqlms"/></clone>` +
		address + `</resources><constraints>` + colocation + `</constraints></configuration></cib>`)
	require.NoError(t, err)
	return &diagnosis.Diagnosis{CIB: cib, Resource: cib.Resources[0]}
}

func TestAHangingConnectionFailsTheDrillOnlyBehindAVirtualIP(t *testing.T) {
	const hang = "2 of 2 connections with default settings do not write"
	config := writer.Config{Address: "192.0.2.9:5432", Dial: func(context.Context, string, string) (net.Conn, error) {
		return nil, errors.New("no route")
	}}
	for _, c := range []struct {
		agent       string
		hanging     int
		fails, says string // patterns
	}{
		{crm.AddressType, 0, "^$", "^$"},
		{crm.AddressType, 2, "^" + hang + "; last answer: [^;]*$", "^$"},
		{crm.IPaddr2, 2, "(?s)^" + hang + ".*; only a virtual IP with the agent pgsqlms-ip resets them$", "^$"},
		{"", 2, "^$", "(?s)" + hang + ".*; give your clients timeouts"},
	} {
		synctest.Test(t, func(t *testing.T) {
			crowd, err := writer.StartCrowd(config, c.hanging)
			require.NoError(t, err)
			defer crowd.Stop()
			var said strings.Builder
			var r driller
			r.Call = &cli.Call{Stdout: &said, Output: cli.OutputText, Now: time.Now}
			var result Result
			var failure string
			if err := r.judgeCrowd(t.Context(), withAddress(t, c.agent), crowd, &result); err != nil {
				failure = err.Error()
			}
			assert.Regexp(t, c.fails, failure, c)
			assert.Regexp(t, c.says, said.String(), c)
			assert.Equal(t, c.hanging == 0, result.DefaultGapSeconds != nil, c)
		})
	}
}
