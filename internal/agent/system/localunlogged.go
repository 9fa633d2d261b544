package system

import (
	"context"
	"io"

	"pgsqlms/internal/pg/unlogged"
	"pgsqlms/internal/sys/runner"
)

func (l localPostgres) KeepUnlogged(ctx context.Context) (needsHook bool, err error) {
	return unlogged.Keep(ctx, l.Instance)
}

func (l localPostgres) KeptUnlogged(ctx context.Context) (unlogged.Kept, error) {
	return runner.Within(ctx, 0, func() (unlogged.Kept, error) { return unlogged.Look(l.Instance) })
}

func (l localPostgres) DiscardUnlogged(ctx context.Context) error {
	return soon(ctx, func() error { return unlogged.Discard(ctx, l.Instance) })
}

// RestoreUnlogged runs this program as PostgreSQL's recovery_end_command, if the arguments ask for that; see
// unlogged.RunHook.
func RestoreUnlogged(ctx context.Context, args []string, stderr io.Writer) (code int, asked bool) {
	if len(args) != 2 || args[0] != unlogged.HookArgument {
		return 0, false
	}
	return unlogged.RunHook(ctx, args[1], stderr), true
}
