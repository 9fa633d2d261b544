package pg

import "pgsqlms/internal/pg/process"

func dirOf(c DirConfig) *Dir { return NewDir(&c, process.NewTable(c.DataDir, c.User, c.User)) }
