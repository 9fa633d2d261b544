package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/parameters"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
)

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

// userPart is the part of an action's time that a name service such as LDAP gets to
// answer. Without an answer there is still the owner of the data to act as.
const userPart = 0.25

func (c *Config) readUser(ctx context.Context, sys system.System) {
	ctx, cancel := timing.Part(ctx, userPart)
	defer cancel()
	found, err := sys.Host.LookupUser(ctx, c.SystemUser)
	data := sys.Host.OwnerOf(c.DataDir)
	switch {
	case err != nil:
		c.replaceUser(noUser(err, c.SystemUser), data)
		c.User = c.actAs(ctx, sys.Host, c.trusted(data))
	case data.There && data.Owner.UID != 0 && data.Owner.UID != found.UID && sys.Host.IsRoot():
		c.replaceUser(reason.DataDirPerm.Because(fmt.Errorf("%s belongs to uid %d, expected %s (uid %d)",
			c.DataDir, data.Owner.UID, c.SystemUser, found.UID)), data)
		c.User = found
		if data.Planted == "" {
			c.User = c.actAs(ctx, sys.Host, data.Owner)
			c.findServerOf(sys, found)
		}
	default:
		c.User = found
	}
}

// noUser tells a user that there is not from one that could not be looked up, which bans
// no node. That the time was over is softenIfLate's to say.
func noUser(err error, name string) *ocf.Error {
	if errors.Is(err, command.ErrUnknownUser) || pg.IsTimeout(err) {
		return reason.User.Because(err, name)
	}
	return reason.CheckNotRun.Because(err)
}

// findServerOf looks whether the system user has a server in the data directory that is
// another's: a chown under a server ends none of its sessions, and stops none of their
// commits. It is asked, and ended, as what it was started as; what there is to read of the
// data, their owner reads. Where it cannot be told it is taken to be there, so that nobody
// says that nothing runs. Root has no server, as PostgreSQL itself sees to.
func (c *Config) findServerOf(sys system.System, user command.User) {
	if user.UID == 0 {
		return
	}
	i := c.Instance()
	i.RunsAs = &user
	if found, err := sys.Open(i).Processes(); err != nil || found.Running() {
		c.RunsAs = &user
	}
}

func (c *Config) replaceUser(why *ocf.Error, data system.DataOwner) {
	c.problem(why)
	c.StartRefusal, c.DataOwner = why, data
}

// trusted is the owner of the data, or root if a third user controls the path to them: then nothing
// is run as that owner, and actAs takes the user nobody in root's place.
func (c *Config) trusted(data system.DataOwner) command.User {
	if data.Planted != "" {
		return command.User{}
	}
	return data.Owner
}

// actAs is the owner of the data in the place of a system user that does not exist, or
// does not own them: PostgreSQL runs as the owner of its data directory and as nobody
// else, and what runs there must be found, asked and stopped whatever the parameter
// says. The role in the database has the owner's name then, if that has one here.
//
// Root never stands in, neither where it owns the directory nor where there is none
// yet: what may appear there is not to be touched with root's rights. Nor does an owner
// to whose data a third user may have led us, see ownerOf. And nothing is started or set
// up as a standby in another's place: a wrong parameter stops an instance at most.
func (c *Config) actAs(ctx context.Context, users system.Users, owner command.User) command.User {
	if owner.UID == 0 && users.IsRoot() {
		owner.UID, owner.GID = nobody, nobody
	}
	if known, found := users.LookupUID(ctx, owner.UID); found {
		return known
	}
	owner.Name, owner.Home = c.SystemUser, "/"
	return owner
}

// nobody is the kernel's number for a user without any rights (overflowuid).
const nobody = 65534

func (c *Config) Instance() pg.Config {
	return pg.Config{
		BinDir: c.BinDir, PGData: c.PGData, DataDir: c.DataDir, Host: c.Host, Port: c.Port,
		StartOpts: c.StartOpts, User: c.User, RunsAs: c.RunsAs, LogPath: c.LogPath,
	}
}

// Address is the address PostgreSQL is asked at.
func (c *Config) Address() string { return FormatAddress(c.Host, c.Port) }

func FormatAddress(host string, port int) string { return fmt.Sprintf("%s port %d", host, port) }

// logDir is where PostgreSQL's output goes before, or without, a log of its own. It
// is root's, so nobody can plant a link in it. PGSQLMS_LOG_DIR in Pacemaker's
// environment (/etc/default/pacemaker, /etc/sysconfig/pacemaker) names another.
const logDir = past.DefaultDir
