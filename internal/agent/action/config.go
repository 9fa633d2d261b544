package action

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
	"pgsqlms/internal/resource/parameters"
	"pgsqlms/internal/store/journal"
	"pgsqlms/internal/sys/runner"
	"pgsqlms/metadata"
)

// logDir is where PostgreSQL's output goes before, or without, a log of its own. It belongs to root, so nobody can
// plant a link in it. PGSQLMS_LOG_DIR in Pacemaker's environment (/etc/default/pacemaker, /etc/sysconfig/pacemaker)
// overrides it.
//
// A pipe instead of a file would bind PostgreSQL to the agent's life, and /dev/null would lose the reason for a failed
// start.
const logDir = journal.DefaultDir

// Config holds the parsed parameters. validate-all refuses a wrong value, a monitor warns of it, and stop ignores it.
// start refuses only those that an instance cannot run without.
type Config struct {
	parameters.Parameters
	User     runner.User
	LogPath  string
	Problems []*ocf.Error // wrong values that refuse a start
	Ignored  []*ocf.Error // wrong values that do not

	// The parameter sync_standbys, and whether it cannot be parsed. That refuses no start; pgsqlms status reports it.
	SyncSpec        election.SyncSpec
	SyncSpecInvalid bool

	BesidePAF bool // see YieldToPAF

	// Set if system_user cannot be looked up or does not own the data: the reason, and the owner. RunsAs is then
	// system_user if that has a server in the data directory nevertheless.
	StartRefusal *ocf.Error
	DataOwner    system.DataOwner
	RunsAs       *runner.User
}

// ReadConfig parses the request's parameters and looks up the user. logs replaces logDir unless it is empty.
func ReadConfig(ctx context.Context, sys system.System, r ocf.Request, logs string) Config {
	value := func(name string) string { v, _ := r.Param(name); return v }
	c := Config{
		Parameters: parameters.Read(value),
		LogPath:    filepath.Join(cmp.Or(logs, logDir), journal.FileName(r.Instance)+".log"),
	}
	for _, w := range c.Wrong {
		if row, _ := metadata.ParameterNamed(w.Name); row.IfWrong != nil {
			c.Ignored = append(c.Ignored, reason.WrongValue(row).With(w.Value))
		} else {
			c.addProblem(reason.Path.With(w.Name, w.Value))
		}
	}
	spec, err := election.ParseSyncSpec(c.SyncStandbys)
	c.SyncSpec, c.SyncSpecInvalid = spec, err != nil
	c.readUser(ctx, sys)
	return c
}

func (c *Config) addProblem(e *ocf.Error) { c.Problems = append(c.Problems, e) }

// LogProblems logs a warning for each wrong value.
func LogProblems(log *ocf.Logger, problems ...[]*ocf.Error) {
	for _, problem := range slices.Concat(problems...) {
		log.Warnf("%s", problem.Error())
	}
}

// Instance returns the description of the instance for package pg.
func (c *Config) Instance() pg.Config {
	return pg.Config{
		BinDir: c.BinDir, PGData: c.PGData, DataDir: c.DataDir, Host: c.Host, Port: c.Port,
		StartOpts: c.StartOpts, User: c.User, RunsAs: c.RunsAs, LogPath: c.LogPath, Superuser: c.Superuser,
	}
}

// Address returns the address at which the agent connects to PostgreSQL, for a message.
func (c *Config) Address() string { return FormatAddress(c.Host, c.Port) }

// FormatAddress formats a host and a port for a message.
func FormatAddress(host string, port int) string { return fmt.Sprintf("%s port %d", host, port) }

// YieldToPAF turns off the parameters that the request does not set, because another node runs PAF. If replication is
// synchronous, the safeguards of sync stay, and only the setting is left alone.
func (c *Config) YieldToPAF(r ocf.Request, synchronous bool) {
	c.BesidePAF = true
	c.Slots = c.Slots && isSet(r, metadata.Slots)
	c.PauseRestoreCommand = c.PauseRestoreCommand && isSet(r, metadata.PauseRestoreCommand)
	if c.Repair == metadata.RepairAuto {
		c.Repair = metadata.RepairOff
	}
	if c.Sync == metadata.SyncAuto && !synchronous {
		c.Sync = ""
	}
}

// MayYieldToPAF reports whether YieldToPAF would change anything.
func (c *Config) MayYieldToPAF(r ocf.Request) bool {
	return c.Sync == metadata.SyncAuto || c.Repair == metadata.RepairAuto || !isSet(r, metadata.Slots) ||
		!isSet(r, metadata.PauseRestoreCommand)
}

func isSet(r ocf.Request, parameter string) bool {
	value, _ := r.Param(parameter)
	return value != ""
}

// SyncUnknown reports whether the parameter sync has an invalid value.
func (c *Config) SyncUnknown() bool { return c.Sync == metadata.SyncUnknown }

// MayPrefer reports whether a primary may have continued without standbys, under this value of sync or the one before
// an invalid one. With auto it may, however many nodes there are now.
func (c *Config) MayPrefer() bool { return election.SyncModeOf(c.Sync) == election.Prefer }

// WantedList returns a text that changes whenever a standby's synchronous_standby_names has to be checked again.
func (c *Config) WantedList() string {
	if c.SyncUnknown() {
		return metadata.SyncUnknown
	}
	return c.SyncStandbys + strings.Join(c.SyncOutsiders, " ")
}

// ListUnknown reports whether invalid parameters leave it unknown which synchronous standbys are wanted.
func (c *Config) ListUnknown() bool { return c.SyncSpecInvalid || c.SyncUnknown() }

// ReplayWait returns when an election waits for a node that is still in crash recovery.
func (c *Config) ReplayWait() election.ReplayWait {
	switch c.AfterCrash {
	case metadata.AfterCrashRecover:
		return election.WaitForPrimary
	case metadata.AfterCrashFailover:
		return election.WaitForNone
	}
	return election.WaitIfNeeded
}
