package action

import (
	"context"
	"errors"
	"fmt"

	"pgsqlms/internal/agent/reason"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/ocf"
	"pgsqlms/internal/pg/query"
	"pgsqlms/internal/sys/runner"
)

// lookupShare is the share of an action's time that a name service such as LDAP gets to answer. Without an answer the
// agent can still act as the owner of the data.
const lookupShare = 0.25

// nobody is the kernel's number for a user without any rights (overflowuid).
const nobody = 65534

// readUser sets User: system_user, or a substitute if that cannot be looked up or does not own the data.
func (c *Config) readUser(ctx context.Context, sys system.System) {
	ctx, cancel := timing.Part(ctx, lookupShare)
	defer cancel()
	found, err := sys.Host.LookupUser(ctx, c.SystemUser)
	data := sys.Host.OwnerOf(c.DataDir)
	switch {
	case err != nil:
		c.refuseStart(lookupRefusal(err, c.SystemUser), data)
		c.User = c.substituteUser(ctx, sys.Host, c.trustedOwner(data))
	case data.Exists && data.Owner.UID != 0 && data.Owner.UID != found.UID && sys.Host.IsRoot():
		c.refuseStart(reason.DataDirPerm.Because(fmt.Errorf("%s belongs to uid %d, expected %s (uid %d)",
			c.DataDir, data.Owner.UID, c.SystemUser, found.UID)), data)
		c.User = found
		if data.Untrusted == "" {
			c.User = c.substituteUser(ctx, sys.Host, data.Owner)
			c.findServerOf(sys, found)
		}
	default:
		c.User = found
	}
}

// lookupRefusal distinguishes a user that does not exist from a failed lookup, which bans no node. A timeout is left to
// action.Request.SoftenIfLate.
func lookupRefusal(err error, name string) *ocf.Error {
	if errors.Is(err, runner.ErrUnknownUser) || query.IsTimeout(err) {
		return reason.User.Because(err, name)
	}
	return reason.CheckNotRun.Because(err)
}

// findServerOf sets RunsAs if the system user has a server in a data directory that now belongs to another user. A
// chown ends none of a server's sessions and stops none of their commits. That server is queried and stopped as the
// user that started it, while its files are read as their owner. In doubt it is assumed to exist, so that no action
// reports that nothing runs. PostgreSQL refuses to run as root.
func (c *Config) findServerOf(sys system.System, user runner.User) {
	if user.UID == 0 {
		return
	}
	i := c.Instance()
	i.RunsAs = &user
	if found, err := sys.Open(i).Processes(); err != nil || found.Running() {
		c.RunsAs = &user
	}
}

// refuseStart records why the instance must not be started, and who owns the data.
func (c *Config) refuseStart(why *ocf.Error, data system.DataOwner) {
	c.addProblem(why)
	c.StartRefusal, c.DataOwner = why, data
}

// trustedOwner returns the owner of the data, or root if a third user controls the path to them. Nothing then runs as
// that owner, because substituteUser replaces root with nobody.
func (c *Config) trustedOwner(data system.DataOwner) runner.User {
	if data.Untrusted != "" {
		return runner.User{}
	}
	return data.Owner
}

// substituteUser returns the account of the data's owner, to replace a system user that does not exist or does not own
// them. PostgreSQL runs only as the owner of its data directory, and that server must be found, queried and stopped
// whatever the parameter says. The database role is then the owner's name, if it has one on this node.
//
// Root is never the substitute, whether it owns the directory or there is none yet: what may appear there must not be
// touched with root's rights. Nor is an owner to whose data a third user may have redirected the path; see
// system.DataOwner. A substitute never starts an instance or sets it up as a standby, so a wrong parameter can at most
// stop one.
func (c *Config) substituteUser(ctx context.Context, users system.Users, owner runner.User) runner.User {
	if owner.UID == 0 && users.IsRoot() {
		owner.UID, owner.GID = nobody, nobody
	}
	if known, found := users.LookupUID(ctx, owner.UID); found {
		return known
	}
	owner.Name, owner.Home = c.SystemUser, "/"
	return owner
}
