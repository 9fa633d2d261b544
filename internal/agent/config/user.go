package config

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/command"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg"
)

// userPart is the part of an action's time that a name service such as LDAP gets to
// answer. Without an answer there is still the owner of the data to act as.
const userPart = 0.25

// nobody is the kernel's number for a user without any rights (overflowuid).
const nobody = 65534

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
