package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/command"
	"pgsqlms/internal/election"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/parameters"
	"pgsqlms/internal/past"
	"pgsqlms/internal/pg"
	"pgsqlms/metadata"
)

// config is the agent's parameters, read. validate-all refuses a value that is wrong, a monitor warns of it, and stop goes on
// without it. start refuses only those that an instance cannot run without.
type config struct {
	parameters.Parameters
	user     command.User
	logPath  string
	problems []*ocf.Error // that refuse a start
	ignored  []*ocf.Error // that do not

	// The parameter sync_standbys, and whether it cannot be read. No start is refused for that: status tells.
	wish      election.Wish
	wrongWish bool

	// Where user is not the parameter system_user: why, and whose data these are. runsAs is system_user
	// then where it has a server there nevertheless.
	noStart *ocf.Error
	data    system.DataOwner
	runsAs  *command.User
}

func readConfig(ctx context.Context, sys system.System, r ocf.Request, logs string) config {
	value := func(name string) string { v, _ := r.Param(name); return v }
	c := config{
		Parameters: parameters.Read(value),
		logPath:    filepath.Join(cmp.Or(logs, logDir), past.FileName(r.Instance)+".log"),
	}
	for _, w := range c.Wrong {
		if refusal, ok := wrongParameters[w.Name]; ok {
			c.ignored = append(c.ignored, refusal.With(w.Value))
		} else {
			c.problem(reasonPath.With(w.Name, w.Value))
		}
	}
	wish, err := election.ParseWish(c.SyncStandbys)
	c.wish, c.wrongWish = wish, err != nil
	c.readUser(ctx, sys)
	return c
}

// wrongParameters has the reasons that parameters are refused for, but for the paths.
var wrongParameters = map[string]ocf.Reason{
	metadata.PGPort:         reasonPort,
	metadata.MaxLag:         reasonMaxLag,
	metadata.SyncGuard:      reasonSyncGuard,
	metadata.AfterCrash:     reasonAfterCrash,
	metadata.Sync:           reasonSync,
	metadata.Repair:         reasonRepair,
	metadata.RepairAttempts: reasonRepairAttempts,
	metadata.RepairKeep:     reasonRepairKeep,
	metadata.Slots:          reasonSlots,
}

func (c *config) problem(e *ocf.Error) { c.problems = append(c.problems, e) }

// warnOf logs values that are wrong.
func warnOf(log *ocf.Logger, problems ...[]*ocf.Error) {
	for _, problem := range slices.Concat(problems...) {
		log.Warnf("%s", problem.Error())
	}
}

// syncUnknown says that the parameter sync is set, and not to a value that it can have.
func (c *config) syncUnknown() bool { return c.Sync == parameters.SyncUnknown }

// mayPrefer says that a primary may have gone on without standbys, by this value of sync or by the one before a wrong one.
func (c *config) mayPrefer() bool { return election.KeepingOf(c.Sync) == election.Prefer }

// listWanted changes whenever a standby's list has to be looked at again.
func (c *config) listWanted() string {
	if c.syncUnknown() {
		return parameters.SyncUnknown
	}
	return c.SyncStandbys
}

// listUnknown says that the parameters do not tell which list of synchronous standbys is wanted.
func (c *config) listUnknown() bool { return c.wrongWish || c.syncUnknown() }

// waiting says when an election waits for a node whose server still replays.
func (c *config) waiting() election.Waiting {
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

func (c *config) readUser(ctx context.Context, sys system.System) {
	ctx, cancel := part(ctx, userPart)
	defer cancel()
	found, err := sys.Host.LookupUser(ctx, c.SystemUser)
	data := sys.Host.OwnerOf(c.DataDir)
	switch {
	case err != nil:
		c.replaceUser(noUser(err, c.SystemUser), data)
		c.user = c.actAs(ctx, sys.Host, c.trusted(data))
	case data.There && data.Owner.UID != 0 && data.Owner.UID != found.UID && sys.Host.IsRoot():
		c.replaceUser(reasonDataDirPerm.Because(fmt.Errorf("%s belongs to uid %d, expected %s (uid %d)",
			c.DataDir, data.Owner.UID, c.SystemUser, found.UID)), data)
		c.user = found
		if data.Planted == "" {
			c.user = c.actAs(ctx, sys.Host, data.Owner)
			c.findServerOf(sys, found)
		}
	default:
		c.user = found
	}
}

// noUser tells a user that there is not from one that could not be looked up, which bans
// no node. That the time was over is softenIfLate's to say.
func noUser(err error, name string) *ocf.Error {
	if errors.Is(err, command.ErrUnknownUser) || pg.IsTimeout(err) {
		return reasonUser.Because(err, name)
	}
	return reasonUnchecked.Because(err)
}

// findServerOf looks whether the system user has a server in the data directory that is
// another's: a chown under a server ends none of its sessions, and stops none of their
// commits. It is asked, and ended, as what it was started as; what there is to read of the
// data, their owner reads. Where it cannot be told it is taken to be there, so that nobody
// says that nothing runs. Root has no server, as PostgreSQL itself sees to.
func (c *config) findServerOf(sys system.System, user command.User) {
	if user.UID == 0 {
		return
	}
	i := c.instance()
	i.RunsAs = &user
	if found, err := sys.Open(i).Processes(); err != nil || found.Running() {
		c.runsAs = &user
	}
}

func (c *config) replaceUser(why *ocf.Error, data system.DataOwner) {
	c.problem(why)
	c.noStart, c.data = why, data
}

// trusted is the owner of the data, or root if a third user controls the path to them: then nothing
// is run as that owner, and actAs takes the user nobody in root's place.
func (c *config) trusted(data system.DataOwner) command.User {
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
func (c *config) actAs(ctx context.Context, users system.Users, owner command.User) command.User {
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

func (c *config) instance() pg.Config {
	return pg.Config{
		BinDir: c.BinDir, PGData: c.PGData, DataDir: c.DataDir, Host: c.Host, Port: c.Port,
		StartOpts: c.StartOpts, User: c.user, RunsAs: c.runsAs, LogPath: c.logPath,
	}
}

// where is the address PostgreSQL is asked at.
func (c *config) where() string { return where(c.Host, c.Port) }

func where(host string, port int) string { return fmt.Sprintf("%s port %d", host, port) }
