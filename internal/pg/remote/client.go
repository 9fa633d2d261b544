package remote

import (
	"cmp"
	"context"

	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/datadir"
	"pgsqlms/internal/pg/query"
)

// Client asks other servers on behalf of an instance, which need not run.
type Client struct {
	dir *datadir.Dir
}

// New returns the client that connects with the user, files and settings of dir.
func New(dir *datadir.Dir) *Client { return &Client{dir: dir} }

// ConnectRemote opens an SQL connection to database postgres on another server, as the system user and with the
// settings of c. The server's pg_hba.conf must allow that, separately from replication. Unsupported settings are an
// error; see conninfo.Client.Configs. The session may be a walsender; see conninfo.OpenInWALSender.
func (cl *Client) ConnectRemote(ctx context.Context, c conninfo.Conninfo) (*query.Conn, error) {
	configs, err := cl.Configs(ctx, c)
	if err != nil {
		return nil, err
	}
	var errs []error
	for n, config := range configs {
		if err := cl.Libpq().ForSQL(ctx, config, c); err != nil {
			return nil, err
		}
		config.Database = cmp.Or(cl.dir.Config().Database, config.Database)
		conn, err := conninfo.Open(ctx, config)
		if query.IsTooManyConnections(err) {
			conn, err = conninfo.OpenInWALSender(ctx, config, err)
		}
		if err == nil {
			return &query.Conn{PgConn: conn}, nil
		}
		errs = append(errs, &query.ConnectError{
			Address: query.AddressOf(configs[n].Host, int(configs[n].Port)), Err: err,
		})
	}
	return nil, query.JoinErrors(errs)
}
