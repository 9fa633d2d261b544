package process

import (
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestParseConnections(t *testing.T) {
	const table = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 0B004D0A:1538 00000000:0000 0A 00000000:00000002 00:00000000 00000000   101        0 11 1 0000000000000000 100 0 0 10 0
   1: 0B004D0A:1538 0C004D0A:A000 01 00001000:00000000 04:00000014 00000000   101        0 12 2 0000000000000000 20 4 30 10 -1
   2: 0B004D0A:A001 0D004D0A:1538 01 00000000:0000001F 00:00000000 00000000   101        0 13 1 0000000000000000 20 4 30 10 -1
   3: 0B004D0A:A002 0D004D0A:1538 01 00000001:00000001 00:00000000 00000000   101        0 14 1 0000000000000000 20 4 30 10 -1
`
	want := []connection{{peer: "10.77.0.12:40960", unsent: 4096}, {peer: "10.77.0.13:5432", unread: 31}}
	assert.Equal(t, want, parseConnections(table, []string{"11", "12", "13"}),
		"11 only listens, and 14 belongs to another process")
}

func TestTheSendQueueHoldsWhatAPeerDoesNotRead(t *testing.T) {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	table := &Table{proc: "/proc"}
	require.Zero(t, table.SendQueue(os.Getpid()))

	go func() { _, _ = conn.Write(make([]byte, 64<<20)) }() // it blocks until the connection is closed
	require.Eventually(t, func() bool { return table.SendQueue(os.Getpid()) > 0 }, time.Minute, 10*time.Millisecond)
}
