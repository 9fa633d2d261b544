package claim

const YieldTimeout = yieldTimeout

var ErrForbidden = errForbidden

func (c *Claim) LockFile() string { return c.lockFile() }

func (c *Claim) DeathFile() string { return c.deathFile() }
