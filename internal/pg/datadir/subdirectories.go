package datadir

import "slices"

// dataSubdirectories are those of PostgreSQL 12 to 18 ("Database File Layout" in its manual, and subdirs of initdb.c).
var dataSubdirectories = []string{
	"base", "global", "pg_commit_ts", "pg_dynshmem", "pg_logical", "pg_multixact", "pg_notify", "pg_replslot",
	"pg_serial",
	"pg_snapshots", "pg_stat", "pg_stat_tmp", "pg_subtrans", "pg_tblspc", "pg_twophase", "pg_wal", "pg_xact",
}

// IsDataSubdirectory reports whether PostgreSQL itself keeps a directory of that name at the top of its data directory.
func IsDataSubdirectory(name string) bool { return slices.Contains(dataSubdirectories, name) }

// ControlFile is the path of pg_control in a data directory.
const ControlFile = "global/pg_control"
