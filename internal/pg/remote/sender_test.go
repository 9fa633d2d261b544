package remote

import (
	"context"
	"net"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestOnlyTheSenderIsDialed(t *testing.T) {
	for _, c := range []struct {
		sender, address string
		want            error
	}{
		{"192.0.2.3:5432", "192.0.2.3:5432", nil},
		{"192.0.2.3:5432", "[::ffff:192.0.2.3]:5432", nil},
		{"[2001:db8::3]:5432", "[2001:DB8:0:0::3]:5432", nil},
		{"[fe80::3]:5432", "[fe80::3%eth0]:5432", nil},
		{"192.0.2.3:5432", "192.0.2.1:5432", errOtherAddress},
		{"192.0.2.3:5432", "192.0.2.3:5433", errOtherAddress},
	} {
		dial := func(_ context.Context, _, address string) (net.Conn, error) {
			assert.Equal(t, c.address, address, "a link-local address cannot be dialed without its zone")
			return &net.TCPConn{}, nil
		}
		_, err := dialOnly(c.sender, dial)(t.Context(), "tcp", c.address)
		assert.Equal(t, c.want, err, c.address)
	}
}
