package pg

import (
	"cmp"
	"context"
	"time"

	"pgsqlms/internal/pg/conninfo"
)

// ReloadsConninfoMajor is the first version in which a reload changes primary_conninfo.
const ReloadsConninfoMajor = 13

// Conninfo returns the primary_conninfo in effect. It falls back to the configuration if the instance does not answer within
// half the time, or if the value in effect is invalid and only a restart can replace it. Its errors never quote the value.
func (i *Instance) Conninfo(ctx context.Context) (conninfo.Conninfo, error) {
	if text, err := i.conninfoInForce(ctx); err == nil {
		c, err := i.UsableConninfo(ctx, text)
		if !IsConninfoRefused(err) {
			return c, err
		}
		if major, _ := i.Version(); major >= ReloadsConninfoMajor {
			return c, err
		}
	}
	text, err := i.setting(ctx, "primary_conninfo")
	if err != nil {
		return conninfo.Conninfo{}, err
	}
	return i.UsableConninfo(ctx, text)
}

func (i *Instance) conninfoInForce(ctx context.Context) (string, error) {
	if deadline, bounded := ctx.Deadline(); bounded {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	c, err := i.Connect(ctx)
	if err != nil {
		return "", err
	}
	defer c.Close()
	r, err := c.single(ctx, "SELECT pg_catalog.current_setting('primary_conninfo')", 1)
	return r.text(0), err
}

// ConnectRemote opens an SQL connection to database postgres on another server, as the system user and with the settings of c. The
// server's pg_hba.conf must allow that, separately from replication. Unsupported settings are an error; see
// conninfo.Client.Configs.
func (cl *Remote) ConnectRemote(ctx context.Context, c conninfo.Conninfo) (*Conn, error) {
	configs, err := cl.configs(ctx, c)
	if err != nil {
		return nil, err
	}
	var errs []error
	for n, config := range configs {
		if err := cl.Client().ForSQL(ctx, config, c); err != nil {
			return nil, err
		}
		config.Database = cmp.Or(cl.dir.Config().Database, config.Database)
		conn, err := conninfo.Open(ctx, config)
		if err == nil {
			return &Conn{conn: conn}, nil
		}
		errs = append(errs, &connectError{address: addressOf(configs[n].Host, int(configs[n].Port)), err: err})
	}
	return nil, joined(errs)
}

// ReportAt returns the report of another server.
func (cl *Remote) ReportAt(ctx context.Context, c conninfo.Conninfo) (Report, error) {
	conn, err := cl.ConnectRemote(ctx, c)
	if err != nil {
		return Report{}, err
	}
	defer conn.Close()
	return conn.Report(ctx)
}
