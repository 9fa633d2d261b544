package agent

import (
	"context"

	"pgsqlms/internal/crm"
)

// tellVersion tells the other nodes which version of this program runs here, once after
// Pacemaker's start and after an upgrade: `pgsqlms check` on any of them compares. The attribute is
// private, so that no transition comes of it. It is the monitors' business, as nothing waits
// for those, and they remember what was told.
func (a *agent) tellVersion(ctx context.Context) {
	if !a.req.Recurring() || a.remembered().Version == a.program {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attributeWait)
	defer cancel()
	self, err := a.nodeName(ctx)
	if err == nil {
		err = a.crm.SetPrivate(ctx, self, crm.VersionAttribute(a.req.Instance), a.program)
	}
	if err != nil {
		a.log.Debugf("the other nodes could not be told that this is version %s: %v", a.program, err)
		return // the next monitor does
	}
	a.remember(func(m *memory) { m.Version = a.program })
}

// tellAgain has the next monitor tell the version, and the next start: the attributes go with the node's
// Pacemaker, and a probe follows each start of that, also while PostgreSQL runs on under
// maintenance mode.
func (a *agent) tellAgain() {
	a.republishVersion()
	a.republishNextStart()
	a.republishStored()
	a.republishList()
}

// republishVersion makes the next monitor publish the version again.
func (a *agent) republishVersion() { a.remember(func(m *memory) { m.Version = "" }) }
