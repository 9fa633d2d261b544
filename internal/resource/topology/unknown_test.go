package topology

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
)

func TestUnknownAttributes(t *testing.T) {
	const ignored = "ignored"
	for name, likely := range map[string]string{
		"db-priorty": "db-priority", "db-no-sync": "db-nosync", "db-no-load-balance": "db-noloadbalance",
		"DB_NoSync": "db-nosync", "db-clone-upstream": "db-upstream", "db-colour": "", "db-priority": ignored,
		"db-apply-delay": ignored, "db-status": ignored, "master-db": ignored, "standby": ignored, "dba": ignored,
		"db-2-priority": ignored, "db-site": ignored,
	} {
		cib, err := crm.ParseCIB(`<cib><configuration><nodes>
			<node id="1" uname="n1"><instance_attributes><nvpair name="` + name + `" value="1"/></instance_attributes></node></nodes>
			<resources><clone id="db-clone"><primitive id="db" class="ocf" provider="heartbeat" type="pgsqlms"/></clone>
			<clone id="db-2-clone"><primitive id="db-2" class="ocf" provider="heartbeat" type="pgsqlms"/></clone></resources>
			<constraints><rsc_location id="c" rsc="db-clone"><rule id="r" score="1"><expression attribute="db-site" operation="defined"/></rule>
			</rsc_location></constraints></configuration></cib>`)
		require.NoError(t, err)
		r, _ := cib.Resource("db")
		want := []Unknown{{Name: name, Likely: likely}}
		if likely == ignored {
			want = nil
		}
		assert.Equal(t, want, UnknownAttributes(cib, r, "n1"), name)
	}
}
