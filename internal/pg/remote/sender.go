package remote

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/jackc/pgx/v5/pgconn"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
)

// SenderIsStandby reports whether the server at address, one of those in primary_conninfo, is itself a standby.
//
// No other address is dialed. Example: the list is n1, n3, and n1 is lost. The receiver was halted while it asked n3.
// If n1 were dialed, clients would wait for the timeout of that connection.
func (cl *Client) SenderIsStandby(ctx context.Context, address string) (bool, error) {
	settings, err := cl.dir.Settings(ctx, "primary_conninfo")
	if err != nil {
		return false, err
	}
	configs, err := cl.configsOf(ctx, conninfo.OfReceiver(settings["primary_conninfo"]))
	if err != nil {
		return false, err
	}
	for n, config := range configs {
		// with target_session_attrs the receiver may have been halted before it left a standby
		config.ValidateConnect = nil
		config.DialFunc = dialOnly(address, config.DialFunc)
		conn, err := connectOneOf(ctx, config, len(configs)-n)
		if err != nil {
			continue
		}
		c := &query.Conn{PgConn: conn}
		standby, err := c.IsStandby(ctx)
		c.Close()
		return standby, err
	}
	return false, fmt.Errorf("nothing answers at %s", address)
}

var errOtherAddress = errors.New("it is another server")

// dialOnly returns a dialer that refuses all addresses but one, however that is spelled.
func dialOnly(wanted string, dial pgconn.DialFunc) pgconn.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		listed := address
		if ip, err := netip.ParseAddrPort(address); err == nil {
			listed = netip.AddrPortFrom(canonical(ip.Addr()), ip.Port()).String()
		}
		if listed != wanted {
			return nil, errOtherAddress
		}
		return dial(ctx, network, address)
	}
}
