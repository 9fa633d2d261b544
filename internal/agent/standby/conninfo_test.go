package standby_test

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/agenttest"
	"pgsqlms/internal/libpq"
	"pgsqlms/internal/pg"
)

// During a failover no primary can be reached for a while. A mistake in primary_conninfo does not pass by itself.
func TestAnInvalidConninfoIsShownAtOnce(t *testing.T) {
	a, _ := agenttest.New(nil)
	require.Empty(t, a.Standby.WhyNotStreaming(pg.Upstream{}, syscall.ECONNREFUSED, 1).Text)
	require.Equal(t, "does not stream: "+libpq.ErrRefused.Error(), a.Standby.WhyNotStreaming(pg.Upstream{}, libpq.ErrRefused, 1).Text)
}
