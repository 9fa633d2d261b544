package pg

import (
	"slices"

	"pgsqlms/internal/command"
	"pgsqlms/internal/libpq"
)

// ServerEnvironment returns what pg_ctl gives to a server that it starts: its caller's environment, with PGDATA.
// archive_command and restore_command live in it, and find their programs and their settings by it. libpq's variables are left
// out: by them a standby would connect in another way than its configuration says.
func (c Config) ServerEnvironment() []string {
	env := slices.DeleteFunc(command.Inherited(), libpq.IsVariable)
	return append(env, "PGDATA="+c.PGData)
}
