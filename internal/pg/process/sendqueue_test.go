package process

import (
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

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
