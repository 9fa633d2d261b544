package pg

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// statsInMemoryMajor is the first version without stats_temp_directory.
const statsInMemoryMajor = 15

// makeStatsDirectory creates a stats_temp_directory outside the data directory, as the system user. Debian has it below
// /run, where only pg_ctlcluster creates it after a reboot. Without it the server starts, but autovacuum does nothing.
func (i *Instance) makeStatsDirectory(ctx context.Context) error {
	const name = "stats_temp_directory"
	if major, _ := i.Version(); major == 0 || major >= statsInMemoryMajor {
		return nil
	}
	dir, err := i.Setting(ctx, name)
	if err == nil && filepath.IsAbs(dir) {
		err = i.AsUser(func() error { return os.MkdirAll(dir, 0o700) })
	}
	if err != nil {
		return fmt.Errorf("%s, which autovacuum needs: %w", name, err)
	}
	return nil
}
