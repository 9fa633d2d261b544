package remote

import (
	"context"
	"fmt"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
)

// SenderIsStandby reports whether the server at address, one of those in primary_conninfo, is itself a standby.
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
		conn, err := connectOneOf(ctx, config, len(configs)-n)
		if err != nil {
			continue
		}
		c := &query.Conn{PgConn: conn}
		there := conn.Conn().RemoteAddr().String() == address
		standby, err := c.IsStandby(ctx)
		c.Close()
		if there {
			return standby, err
		}
	}
	return false, fmt.Errorf("nothing answers at %s", address)
}
