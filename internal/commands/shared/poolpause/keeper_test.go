package poolpause

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/commands/shared/commandtest"
)

// Pacemaker shows the primary all through a restart in place, which must not let the clients go on.
func TestPoolsWaitForRestartInPlace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := newPoolKeeper(commandtest.NewFakeCluster(t).Call,
			Task{Resource: "pgsqld", Target: "n1", InPlace: true}, nil)
		left, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		k.awaitPrimary(left)
		require.Error(t, left.Err())
		require.Less(t, time.Since(k.began), Limit)
	})
}
