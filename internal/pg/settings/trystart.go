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
