package query

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pgsqlms/internal/pg/process"
)

func TestReadWaiters(t *testing.T) {
	require.Empty(t, readWaiters(""))
	require.Equal(t, []process.Waiter{{PID: 3, Wait: "lwlock/walwritelock"}, {PID: 4}},
		readWaiters("4= 3=lwlock/walwritelock"))
	require.Equal(t, []process.Waiter{{PID: 9, Wait: "io/walinitwrite"}, {PID: 2, Wait: "io/datafilewrite"}},
		readWaiters("2=io/datafilewrite 3=lwlock/walwrite 9=io/walinitwrite"),
		"the writer first, and none that waits for it")
}
