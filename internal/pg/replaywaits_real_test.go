//go:build realpg

package pg

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/stretchr/testify/require"
)

// By default pg_receivewal replies every 10 s. The server shows the time that is in the reply, so the test need not
// wait that long.
func TestRealReceiverIsSilentOnlyAfterItsStatusInterval(t *testing.T) {
	primary := newPrimary(t).start()
	receiver := must(primary.plain(map[string]string{"replication": "true"})).Frontend()
	flushed := primary.position().LSN
	receiver.Send(&pgproto3.Query{String: "START_REPLICATION " + flushed.String()})
	primary.write()

	silentAfter := func(age time.Duration) bool {
		sent := time.Now().Add(-age).Truncate(time.Microsecond)
		reply := []byte{'r'}
		for range 3 { // written, flushed, replayed
			reply = binary.BigEndian.AppendUint64(reply, uint64(flushed))
		}
		reply = binary.BigEndian.AppendUint64(reply,
			uint64(sent.Sub(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)).Microseconds()))
		receiver.Send(&pgproto3.CopyData{Data: append(reply, 0)})
		require.NoError(t, receiver.Flush())
		primary.wait("the reply has arrived", func() bool {
			return primary.sql("SELECT count(*) FROM pg_stat_replication WHERE sent_lsn > flush_lsn AND reply_time = '"+
				sent.Format(time.RFC3339Nano)+"'") == "1"
		})
		return len(must(primary.Waits(t.Context())).Silent) > 0
	}
	require.False(t, silentAfter(10*time.Second))
	require.True(t, silentAfter(20*time.Second))
}
