package settings

import (
	"context"
	"fmt"

	"pgsqlms/internal/pg"
)

// Alter does what ALTER SYSTEM and a reload do, for a running server that accepts no connections. It fails if start_opts overrides
// the setting, or PostgreSQL cannot read a configuration file.
func Alter(ctx context.Context, i *pg.Instance, name, value string) error {
	before, err := readAutoConf(i.Config())
	if err != nil {
		return err
	}
	if err := replaceAutoConf(ctx, i.Config(), before, before.with(List{name: value}, name)); err != nil {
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
