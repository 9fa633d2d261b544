package datadir

import "pgsqlms/internal/pg/process"

func dirOf(c Config) *Dir { return New(&c, process.NewTable(c.DataDir, c.User, c.User)) }
