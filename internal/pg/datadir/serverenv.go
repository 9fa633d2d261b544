package datadir

import (
	"slices"

	"pgsqlms/internal/command"
	"pgsqlms/internal/libpq"
)

// ServerEnvironment returns the environment that pg_ctl would give a server: the caller's, plus PGDATA. archive_command
// and restore_command depend on it for their programs and settings. libpq's variables are removed, because they would
// make a standby connect differently from its configuration.
func (c Config) ServerEnvironment() []string {
	env := slices.DeleteFunc(command.Inherited(), libpq.IsVariable)
	return append(env, "PGDATA="+c.PGData)
}
