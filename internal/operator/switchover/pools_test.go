package switchover

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/crm"
	"pgsqlms/internal/operator/operatortest"
	"pgsqlms/internal/pool"
)

// A PgBouncer on a database node also answers at the virtual IP, which leads to another one after the switchover.
func TestPoolAtAnAddressThatMoves(t *testing.T) {
	text, err := os.ReadFile(operatortest.CapturePath("healthy.cib.xml"))
	require.NoError(t, err)
	f := operatortest.Situation(t, "healthy")
	f.CIB, err = crm.ParseCIB(strings.ReplaceAll(string(text), "10.77.0.100", "127.0.0.1"))
	require.NoError(t, err)
	moves, err := pool.New("host=127.0.0.1 port=1 user=admin", nil)
	require.NoError(t, err)
	for _, followers := range [][]string{nil, {"pgsql-vip"}} {
		p := NewPlan(f, "n2")
		require.False(t, p.Refused)
		p.withPools(t.Context(), []*pool.Pool{moves}, f.CIB.Addresses(followers))
		require.True(t, p.Refused, "nobody listens there")
		require.Equal(t, followers != nil,
			strings.Contains(p.Checks[len(p.Checks)-1].Found, "its address moves with the primary"))
	}
}
