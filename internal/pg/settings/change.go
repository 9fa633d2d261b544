package settings

import (
	"context"
	"fmt"

	"pgsqlms/internal/pg"
)

// Write does what ALTER SYSTEM does, without a server.
func Write(ctx context.Context, c pg.Config, name, value string) error {
	before, err := readAutoConf(c)
	if err != nil {
		return err
	}
	return replaceAutoConf(ctx, c, before, before.with(List{name: value}, name))
}

// Alter does what ALTER SYSTEM and a reload do, for a running server that accepts no connections. It fails if
// start_opts overrides the setting, or PostgreSQL cannot read a configuration file.
func Alter(ctx context.Context, i *pg.Instance, name, value string) error {
	if err := Write(ctx, i.Config(), name, value); err != nil {
		return err
	}
	if err := i.Reload(ctx); err != nil {
		return err
	}
	found, err := i.Settings(ctx, name)
	if err == nil && found[name] != value {
		err = fmt.Errorf("%s was changed to %q in %s, and is still %q", name, value, autoConfName, found[name])
	}
	return err
}
