package settings

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"pgsqlms/internal/pg"
	"pgsqlms/internal/pg/safefile"
)

// TryStart finds out whether an instance, which may be running, would start with its files as they are. It returns a
// RejectedError if not.
func TryStart(ctx context.Context, c pg.Config) error {
	text, err := safefile.ReadAs(c.User, filepath.Join(c.DataDir, autoConfName), safefile.MaxLarge)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return try(ctx, c, autoConf(text), nil)
}
