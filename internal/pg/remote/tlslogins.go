package remote

import (
	"cmp"
	"context"
	"net/netip"
	"sync"

	"pgsqlms/internal/pg/conftext"
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/names"
)

// TLSLogins says where a node can do without unencrypted connections. Agents publish its JSON.
type TLSLogins struct {
	// Proven has, by node, the logins that have succeeded there with TLS.
	Proven map[string][]conftext.TLSRule `json:"proven,omitempty"`

	// Exempt are the node's addresses, if TLS must not be required of it.
	Exempt []netip.Addr `json:"exempt,omitempty"`
}

// Exemption returns the TLSLogins of this node if TLS must not be required of it.
func Exemption() (TLSLogins, error) {
	own, err := names.OwnNetworks()
	return TLSLogins{Exempt: own.Addresses()}, err
}

// TryTLSLogins logs in at the nodes with TLS, in each way in which this node connects to them.
func (cl *Client) TryTLSLogins(ctx context.Context, c conninfo.Conninfo, nodes []string) (TLSLogins, error) {
	if c.AvoidsTLS() {
		return Exemption()
	}
	found := make([][]conftext.TLSRule, len(nodes))
	var tried sync.WaitGroup
	for n, node := range nodes {
		tried.Go(func() {
			found[n] = cl.tlsLoginsAt(ctx, c.At(node))
			if at, differs := c.AsPrimary(ctx, node); differs && at.Value("host") != node {
				found[n] = append(found[n], cl.tlsLoginsAt(ctx, at)...)
			}
		})
	}
	tried.Wait()
	l := TLSLogins{Proven: map[string][]conftext.TLSRule{}}
	for n, node := range nodes {
		if len(found[n]) > 0 {
			l.Proven[node] = found[n]
		}
	}
	return l, nil
}

// tlsLoginsAt leaves out the SQL login of the system user's own role. A proxy on this node may use that, too, as
// HAProxy's pgsql-check does without TLS.
func (cl *Client) tlsLoginsAt(ctx context.Context, at conninfo.Conninfo) (logins []conftext.TLSRule) {
	shared := cl.dir.Config().Runner().Name
	role := cmp.Or(at.Value("user"), shared)
	try := func(database string, connect func(context.Context, conninfo.Conninfo) (*query.Conn, error)) bool {
		conn, err := connect(ctx, at.RequiringTLS())
		if err != nil {
			return false
		}
		defer conn.Close()
		if from, err := netip.ParseAddrPort(conn.PgConn.Conn().LocalAddr().String()); err == nil {
			logins = append(logins, conftext.TLSRule{Database: database, Role: role, From: from.Addr().WithZone("")})
		}
		return true
	}
	if try(conftext.Replication, cl.ConnectReplication) && role != shared {
		try(conninfo.Database, cl.ConnectRemote)
	}
	return logins
}
