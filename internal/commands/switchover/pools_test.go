package switchover

import (
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
	"pgsqlms/internal/commands/shared/poolpause"
	"pgsqlms/internal/crm"
)

// planWithPools plans with a stored pool at the virtual IP, where nobody listens.
func planWithPools(t *testing.T, followers []string, args ...string) Plan {
	text, err := os.ReadFile(commandtest.CapturePath("healthy.cib.xml"))
	require.NoError(t, err)
	f := commandtest.Situation(t, "healthy")
	f.CIB, err = crm.ParseCIB(strings.ReplaceAll(string(text), "10.77.0.100", "127.0.0.1"))
	require.NoError(t, err)
	f.CIB.Properties[crm.PoolsProperty(f.Resource.Name)] = `["host=127.0.0.1 port=1 user=admin"]`
	var pools poolpause.Choice
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	pools.Flags(flags, "")
	require.NoError(t, flags.Parse(args))
	require.NoError(t, pools.Read(nil))
	p := NewPlan(f, "n2")
	require.False(t, p.Refused)
	p.Followers = followers
	p.WithPools(t.Context(), pools, f)
	return p
}

// A PgBouncer on a database node also answers at the virtual IP, which leads to another one after the switchover.
func TestPoolAtAnAddressThatMoves(t *testing.T) {
	for _, followers := range [][]string{nil, {"pgsql-vip"}} {
		p := planWithPools(t, followers)
		require.True(t, p.Refused, "nobody listens there")
		require.Equal(t, followers != nil,
			strings.Contains(p.Checks[len(p.Checks)-1].Found, "its address moves with the primary"))
	}
}

func TestAFlagReplacesTheStoredPools(t *testing.T) {
	stored := planWithPools(t, nil)
	require.Contains(t, stored.Checks[len(stored.Checks)-1].ToDo, "--no-pool")

	none := planWithPools(t, nil, "--no-pool")
	require.False(t, none.Refused)
	require.Empty(t, none.pools)

	given := planWithPools(t, nil, "--pool", "host=127.0.0.1 port=2 user=admin")
	require.Equal(t, "PgBouncer at 127.0.0.1:2", poolpause.Names(given.pools))
}
