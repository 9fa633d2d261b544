package crm_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
)

// cibWith returns a CIB in which the resource has these operations.
func cibWith(t *testing.T, ops string) crm.CIB {
	t.Helper()
	cib, err := crm.ParseCIB(`<cib><configuration><resources><clone id="pgsqld-clone">` +
		`<primitive id="pgsqld" class="ocf" provider="heartbeat" type="pgsqlms"><operations>` + ops +
		`</operations></primitive></clone></resources></configuration><status/></cib>`)
	require.NoError(t, err)
	return cib
}

func TestTheOnFailOfTheRolesMonitorCounts(t *testing.T) {
	for op, want := range map[string][2]string{ // for a primary, for a standby
		`name="monitor" interval="1s" role="Promoted"`:                   {},
		`name="monitor" interval="1s" role="Promoted" on-fail="Restart"`: {},
		`name="monitor" interval="1s" role="Master" on-fail="demote"`:    {"demote", ""},
		`name="monitor" interval="2s" role="Unpromoted" on-fail="block"`: {"", "block"},
		`name="monitor" interval="2s" on-fail="fence"`:                   {"", "fence"},
		`name="monitor" interval="2s" on-fail="fence" enabled="false"`:   {},
		`name="monitor" interval="0" on-fail="fence"`:                    {},
		`name="stop" interval="0" on-fail="fence"`:                       {},
	} {
		r, found := cibWith(t, `<op id="o" `+op+`/>`).Resource("pgsqld")
		require.True(t, found)
		assert.Equal(t, want,
			[2]string{crm.UnusualOnFail(r.Ops, crm.RolePromoted), crm.UnusualOnFail(r.Ops, crm.RoleUnpromoted)}, op)
	}
}
