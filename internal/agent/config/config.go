package config

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/parameters"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
)

// logDir is where PostgreSQL's output goes before, or without, a log of its own. It
// is root's, so nobody can plant a link in it. PGSQLMS_LOG_DIR in Pacemaker's
// environment (/etc/default/pacemaker, /etc/sysconfig/pacemaker) names another.
const logDir = past.DefaultDir

// Config is the agent's parameters, read. validate-all refuses a value that is wrong, a monitor warns of it, and stop goes on
// without it. start refuses only those that an instance cannot run without.
type Config struct {
	parameters.Parameters
	User     command.User
	LogPath  string
	Problems []*ocf.Error // that refuse a start
	Ignored  []*ocf.Error // that do not

	// The parameter sync_standbys, and whether it cannot be read. No start is refused for that: status tells.
	SyncSpec        election.SyncSpec
	SyncSpecInvalid bool

	// Where user is not the parameter system_user: why, and whose data these are. RunsAs is system_user
	// then where it has a server there nevertheless.
	StartRefusal *ocf.Error
	DataOwner    system.DataOwner
	RunsAs       *command.User
}

func Read(ctx context.Context, sys system.System, r ocf.Request, logs string) Config {
	value := func(name string) string { v, _ := r.Param(name); return v }
	c := Config{
		Parameters: parameters.Read(value),
		LogPath:    filepath.Join(cmp.Or(logs, logDir), past.FileName(r.Instance)+".log"),
	}
	for _, w := range c.Wrong {
		if refusal, ok := wrongParameters[w.Name]; ok {
			c.Ignored = append(c.Ignored, refusal.With(w.Value))
		} else {
			c.problem(reason.Path.With(w.Name, w.Value))
		}
	}
	wish, err := election.ParseSyncSpec(c.SyncStandbys)
	c.SyncSpec, c.SyncSpecInvalid = wish, err != nil
	c.readUser(ctx, sys)
	return c
}

// wrongParameters has the reasons that parameters are refused for, but for the paths.
var wrongParameters = map[string]ocf.Reason{
	metadata.PGPort:         reason.Port,
	metadata.MaxLag:         reason.MaxLag,
	metadata.SyncGuard:      reason.SyncGuard,
	metadata.AfterCrash:     reason.AfterCrash,
	metadata.Sync:           reason.Sync,
	metadata.Repair:         reason.Repair,
	metadata.RepairAttempts: reason.RepairAttempts,
	metadata.RepairKeep:     reason.RepairKeep,
	metadata.Slots:          reason.Slots,
}

func (c *Config) problem(e *ocf.Error) { c.Problems = append(c.Problems, e) }

// LogProblems logs values that are wrong.
func LogProblems(log *ocf.Logger, problems ...[]*ocf.Error) {
	for _, problem := range slices.Concat(problems...) {
		log.Warnf("%s", problem.Error())
	}
}

func (c *Config) Instance() pg.Config {
	return pg.Config{
		BinDir: c.BinDir, PGData: c.PGData, DataDir: c.DataDir, Host: c.Host, Port: c.Port,
		StartOpts: c.StartOpts, User: c.User, RunsAs: c.RunsAs, LogPath: c.LogPath,
	}
}

// Address is the address PostgreSQL is asked at.
func (c *Config) Address() string { return FormatAddress(c.Host, c.Port) }

func FormatAddress(host string, port int) string { return fmt.Sprintf("%s port %d", host, port) }

// SyncUnknown says that the parameter sync is set, and not to a value that it can have.
func (c *Config) SyncUnknown() bool { return c.Sync == parameters.SyncUnknown }

// MayPrefer says that a primary may have gone on without standbys, by this value of sync or by the one before a wrong one.
func (c *Config) MayPrefer() bool { return election.SyncModeOf(c.Sync) == election.Prefer }

// WantedList changes whenever a standby's list has to be looked at again.
func (c *Config) WantedList() string {
	if c.SyncUnknown() {
		return parameters.SyncUnknown
	}
	return c.SyncStandbys
}

// ListUnknown says that the parameters do not tell which list of synchronous standbys is wanted.
func (c *Config) ListUnknown() bool { return c.SyncSpecInvalid || c.SyncUnknown() }

// ReplayWait says when an election waits for a node whose server still replays.
func (c *Config) ReplayWait() election.ReplayWait {
	switch c.AfterCrash {
	case metadata.AfterCrashRecover:
		return election.WaitForPrimary
	case metadata.AfterCrashFailover:
		return election.WaitForNone
	}
	return election.WaitIfNeeded
}
