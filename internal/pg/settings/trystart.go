package settings

import (
	"context"

	"pgsqlms/internal/pg"
)

// TryStart finds out whether an instance, which may be running, would start with its files as they are. It returns a
// RejectedError if not.
func TryStart(ctx context.Context, c pg.Config) error {
	file, err := readAutoConf(c)
	if err != nil {
		return err
	}
	return try(ctx, c, inTempDir, file, nil)
}

// TryRules returns an error unless PostgreSQL can read the instance's pg_hba.conf. It needs no running server.
func TryRules(ctx context.Context, c pg.Config) error {
	path, err := pg.New(c).Setting(ctx, "hba_file")
	if err != nil {
		return err
	}
	return accessEdit{Config: c, path: path}.parse(ctx, inTempDir, path)
}
