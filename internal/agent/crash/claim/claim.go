package claim

import (
	"errors"
	"io/fs"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/background"
	"pgsqlms/internal/ocf"
)

// Claim is the right to handle the postmaster's death.
type Claim struct {
	req      *action.Request
	log      *ocf.Logger
	db       Postgres
	host     Host
	launcher *background.Launcher
	dir      *state.Dir
}

// New returns the Claim of one action.
func New(req *action.Request, log *ocf.Logger, db Postgres, host Host, launcher *background.Launcher, dir *state.Dir) *Claim {
	return &Claim{req: req, log: log, db: db, host: host, launcher: launcher, dir: dir}
}

// State reads the current state.
func (c *Claim) State() State {
	content, err := c.host.ReadFile(c.deathFile())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Unclaimed
	case err != nil:
		return Unreadable
	}
	return decode(content)
}

// apply carries out the transition for an event, and is the only writer of the death file. If the precondition does not hold,
// it returns fs.ErrExist or fs.ErrNotExist.
func (c *Claim) apply(e event) error {
	t := next(e)
	content := encode(t.to, c.req.Action)
	switch {
	case t.to == Unclaimed:
		return c.host.Remove(c.deathFile())
	case t.to == Restarting: // the file must appear with its content: an action would not wait for an empty one
		if err := c.host.WriteFile(c.temporaryFile(), content); err != nil {
			return err
		}
		return c.host.RenameNew(c.temporaryFile(), c.deathFile())
	case t.when == ifUnclaimed:
		return c.host.CreateFile(c.deathFile(), content)
	case t.when == ifClaimed:
		return c.host.OverwriteFile(c.deathFile(), content)
	}
	return c.host.WriteFile(c.deathFile(), content)
}

func (c *Claim) deathFile() string     { return c.dir.Path(".death") }
func (c *Claim) temporaryFile() string { return c.dir.Path(".restart") }
func (c *Claim) lockFile() string      { return c.dir.Path(".watch") }
