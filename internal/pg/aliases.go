package pg

import (
	"pgsqlms/internal/pg/conninfo"
	"pgsqlms/internal/pg/process"
	"pgsqlms/internal/pg/safefile"
	"pgsqlms/internal/pg/walfile"
)

// Types of the packages below pg that appear in the methods of Instance.
type (
	Conninfo  = conninfo.Conninfo
	Route     = conninfo.Route
	UserFiles = conninfo.UserFiles

	MovedAwayError   = process.MovedAwayError
	PostmasterStatus = process.PostmasterStatus
	Processes        = process.Processes
	Program          = process.Program
	Recovery         = process.Recovery
	ShutdownMode     = process.ShutdownMode
	Wait             = process.Wait
	Waiter           = process.Waiter
	Watched          = process.Watched
	Worker           = process.Worker

	CrashEnd   = walfile.CrashEnd
	TornRecord = walfile.TornRecord
)

// Values of those types.
const (
	StatusNone     = process.StatusNone
	StatusStarting = process.StatusStarting
	StatusStopping = process.StatusStopping
	StatusReady    = process.StatusReady
	StatusStandby  = process.StatusStandby

	Fast      = process.Fast
	Immediate = process.Immediate
	Kill      = process.Kill

	Archiver  = process.Archiver
	SlotSync  = process.SlotSync
	Startup   = process.Startup
	Walsender = process.Walsender
)

// Errors of those packages that the methods of Instance return.
var (
	ErrConninfo   = conninfo.ErrConninfo
	ErrNotRegular = safefile.ErrNotRegular
)

// IsConninfoRefused reports whether libpq rejects primary_conninfo; see conninfo.IsConninfoRefused.
func IsConninfoRefused(err error) bool { return conninfo.IsConninfoRefused(err) }
