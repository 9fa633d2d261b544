package remote

import (
	"context"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyTheSenderIsDialed(t *testing.T) {
	dial := func(context.Context, string, string) (net.Conn, error) { return &net.TCPConn{}, nil }
	for _, c := range []struct {
		sender, address string
		want            error
	}{
		{"192.0.2.3:5432", "192.0.2.3:5432", nil},
		{"192.0.2.3:5432", "[::ffff:192.0.2.3]:5432", nil},
		{"[2001:db8::3]:5432", "[2001:DB8:0:0::3]:5432", nil},
		{"192.0.2.3:5432", "192.0.2.1:5432", errOtherAddress},
		{"192.0.2.3:5432", "192.0.2.3:5433", errOtherAddress},
	} {
		_, err := dialOnly(c.sender, dial)(t.Context(), "tcp", c.address)
		assert.Equal(t, c.want, err, c.address)
	}
}
