package setup

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
)

func TestABannedNodeIsNotTakenForOneWithoutData(t *testing.T) {
	for discovery, waits := range map[string]bool{"always": true, "never": false} {
		cib, err := crm.ParseCIB(`<cib><configuration><nodes><node id="1" uname="n1"/><node id="3" uname="n3"/></nodes>
			<resources><clone id="c"><primitive id="p" type="pgsqlms"/></clone></resources><constraints>
			<rsc_location id="avoids" rsc="c" node="n3" score="-INFINITY" resource-discovery="` + discovery + `"/>
			</constraints></configuration></cib>`)
		require.NoError(t, err)
		p := &initPlanner{Planner: *newPlanner(t)}
		p.CIB, p.Resource, p.Primitive = cib, "p", cib.Resources[0]
		require.Equal(t, waits, p.warnOfKeptOff(cib.DatabaseNodes("p")))
		if waits {
			require.NoError(t, p.changeLogin(t.Context()))
			assert.Empty(t, p.Steps)
			assert.Contains(t, p.Checks[0].Found, "n3 (constraint avoids)")
			assert.Contains(t, p.Checks[0].ToDo, `resource-discovery="never"`)
		}
	}
}

func TestAColocationIsRestoredOnlyIfThatCannotMoveThePrimary(t *testing.T) {
	cib, err := crm.ParseCIB(`<cib><configuration><resources><clone id="c"><primitive id="p" type="pgsqlms"/></clone>
		<primitive id="p-ip" type="pgsqlms-ip"/></resources><constraints/></configuration></cib>`)
	require.NoError(t, err)
	for node, refused := range map[string]bool{"n1": false, "n2": true} {
		p := &initPlanner{Planner: *newPlanner(t)}
		p.CIB, p.Resource, p.Primitive = cib, "p", cib.Resources[0]
		p.State, err = crm.ParseState(`<pacemaker-result><summary/><nodes><node name="n1" online="true"/>
			<node name="n2" online="true"/><node name="n3" online="false" unclean="true"/></nodes><resources>
			<clone id="c"><resource id="p" role="Promoted" active="true"><node name="n1"/></resource></clone>
			<resource id="p-ip" role="Started" active="true"><node name="` + node + `"/></resource>
			</resources></pacemaker-result>`)
		require.NoError(t, err)
		p.restoreColocation()
		assert.Equal(t, refused, p.Refused(), node)
		assert.Equal(t, refused, len(p.Steps) == 0, node)
	}
}
