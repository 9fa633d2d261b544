package query

import (
	"context"
	"net/netip"
)

// SessionsFrom reports whether a role has sessions or WAL senders for an address. With end, it tells them to end, which
// that role itself may do.
func (c *Conn) SessionsFrom(ctx context.Context, role string, from netip.Addr, end bool) (bool, error) {
	each := "pid"
	if end {
		each = "pg_catalog.pg_terminate_backend(pid)"
	}
	r, err := c.Single(ctx, "SELECT pg_catalog.count("+each+") > 0 FROM pg_catalog.pg_stat_activity WHERE usename = "+
		Literal(role)+" AND client_addr = "+Literal(from.String()), 1)
	return err == nil && r.Bool(0), err
}
