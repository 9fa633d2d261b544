package archive

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/pg/wal"
)

type newPrimary struct {
	system.Conn
	status query.Status
}

func (p newPrimary) Status(context.Context) (query.Status, error) { return p.status, nil }

func TestTheFirstSegmentWaitsForClientsThatWouldWaitForIt(t *testing.T) {
	const size, fork = 16 << 20, 0x3000100
	for name, c := range map[string]struct {
		sawPromotion bool
		standbys     string
		current      wal.LSN
		waits        bool
	}{
		"a switchover":             {true, "n2", fork + 100, true},
		"the segment has ended":    {true, "n2", fork + size, false},
		"asynchronous replication": {true, "", fork + 100, false},
		"an earlier promotion":     {false, "n2", fork + 100, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			conn := newPrimary{status: query.Status{SynchronousStandbyNames: c.standbys}}
			conn.status.Current.LSN = c.current
			bf, began := backfill{conn: conn, size: size, sawPromotion: c.sawPromotion}, time.Now()
			require.NoError(t, bf.awaitClients(t.Context(), wal.History{Timeline: 1}.After(2, fork)))
			assert.Equal(t, c.waits, time.Since(began) > 0, name)
		})
	}
}
