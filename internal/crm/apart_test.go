package crm

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWhatIsApartFromAnInstance(t *testing.T) {
	apart := func(more string) []string {
		cib, err := ParseCIB(`<cib><configuration><resources>
			<clone id="a-clone"><primitive id="a" type="pgsqlms"/></clone><primitive id="a-ip"/>
			<clone id="b-clone"><primitive id="b" type="pgsqlms"/></clone>
			<group id="b-group"><primitive id="b-ip"/><primitive id="b-pool"/></group>
			<clone id="disk-clone"><primitive id="disk"/></clone><primitive id="fence"/>
			</resources><constraints>
			<rsc_colocation rsc="a-ip" with-rsc="a-clone" score="INFINITY"/>
			<rsc_colocation rsc="b-ip" with-rsc="b-clone" score="INFINITY"/>
			<rsc_order first="disk-clone" then="a-clone"/><rsc_order first="disk-clone" then="b-clone"/>` +
			more + `</constraints></configuration></cib>`)
		require.NoError(t, err)
		return cib.Apart(cib.Resources[0])
	}
	all := []string{"b", "b-ip", "b-pool"}
	assert.Equal(t, all, apart(""))
	assert.Equal(t, all, apart(`<rsc_colocation rsc="b-clone" with-rsc="a-clone" score="-100"/>`))
	assert.Empty(t, apart(`<rsc_colocation rsc="b-clone" with-rsc="a-clone" score="INFINITY"/>`))
}
