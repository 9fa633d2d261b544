package postgres

import (
	"context"

	"pgsqlms/internal/pg/query"
	"pgsqlms/test/sim/machine"
)

func (c *conn) Authorship(ctx context.Context, name string) (query.Authorship, error) {
	if err := c.query(ctx, "Authorship", name); err != nil {
		return query.Authorship{}, err
	}
	return c.server.data.authorship(name), nil
}

func (i *instance) ConfiguredAuthorship(_ context.Context, name string) (query.Authorship, error) {
	return look(i, "Authorship", func() query.Authorship { return i.data.authorship(name) })
}

func (d *dataDir) authorship(name string) query.Authorship {
	found := query.Sources{OtherFiles: d.conf[name], Mark: query.Mark(d.autoConf[query.MarkPrefix+name])}
	if value, set := d.autoConf[name]; set {
		found.AutoConf = &value
	}
	return found.Authorship()
}

func (i *instance) MarkSetting(ctx context.Context, name, value string) error {
	markName := query.MarkPrefix + name
	if err := i.caller.Call(ctx, machine.DataIO, "WriteAutoConf", markName); err != nil {
		return err
	}
	conf := i.data.autoConf
	conf[markName] = string(query.Mark(conf[markName]).Changing(conf[name], value))
	return nil
}

func (i *instance) IsMarked(_ context.Context, name string) (bool, error) {
	return i.data.autoConf[query.MarkPrefix+name] != "", nil
}

func (i *instance) GiveWay(ctx context.Context, name string) error {
	if err := i.caller.Call(ctx, machine.DataIO, "WriteAutoConf", name); err != nil {
		return err
	}
	delete(i.data.autoConf, name)
	if err := i.Reload(ctx); err != nil {
		return err
	}
	delete(i.data.autoConf, query.MarkPrefix+name)
	return nil
}
