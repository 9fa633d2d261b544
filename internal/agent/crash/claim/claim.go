package claim

import (
	"errors"
	"io/fs"

	"pgsqlms/internal/agent/action"
	"pgsqlms/internal/agent/state"
	"pgsqlms/internal/sys/background"
)

// Claim is the right to handle the postmaster's death.
type Claim struct {
	action.Env
	Launcher *background.Launcher
	Dir      *state.Dir
}

// State reads the current state.
func (c *Claim) State() State {
	content, err := c.Host.ReadFile(c.deathFile())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Unclaimed
	case err != nil:
		return Unreadable
	}
	return decode(content)
}

// apply carries out the transition for an event, and is the only writer of the death file. If the precondition does not
// hold, it returns fs.ErrExist or fs.ErrNotExist.
func (c *Claim) apply(e event) error {
	t := next(e)
	content := encode(t.to, c.Req.Action)
	switch {
	case t.to == Unclaimed:
		return c.Host.Remove(c.deathFile())
	case t.to == Restarting: // the file must appear with its content: an action would not wait for an empty one
		if err := c.Host.WriteFile(c.temporaryFile(), content); err != nil {
			return err
		}
		return c.Host.RenameNew(c.temporaryFile(), c.deathFile())
	case t.when == ifUnclaimed:
		return c.Host.CreateFile(c.deathFile(), content)
	case t.when == ifClaimed:
		return c.Host.OverwriteFile(c.deathFile(), content)
	}
	return c.Host.WriteFile(c.deathFile(), content)
}

func (c *Claim) deathFile() string     { return c.Dir.Path(".death") }
func (c *Claim) temporaryFile() string { return c.Dir.Path(".restart") }
func (c *Claim) lockFile() string      { return c.Dir.Path(".watch") }
