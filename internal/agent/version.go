package agent

import (
	"context"

	"pgsqlms/internal/crm"
)

// publishVersion tells the other nodes which version of this program runs here, once after
// Pacemaker's start and after an upgrade: `pgsqlms check` on any of them compares. The attribute is
// private, so that no transition comes of it. It is the monitors' business, as nothing waits
// for those, and they remember what was told.
func (ns *statusReporter) publishVersion(ctx context.Context) {
	if !ns.req.Recurring() || ns.state.get().Version == ns.program {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, attrdTimeout)
	defer cancel()
	self, err := ns.req.nodeName(ctx)
	if err == nil {
		err = ns.crm.SetPrivate(ctx, self, crm.VersionAttribute(ns.req.Instance), ns.program)
	}
	if err != nil {
		ns.log.Debugf("the other nodes could not be told that this is version %s: %v", ns.program, err)
		return // the next monitor does
	}
	ns.state.update(func(m *nodestatusState) { m.Version = ns.program })
}

// resetPublished has the next monitor tell the version, and the next start: the attributes go with the node's
// Pacemaker, and a probe follows each start of that, also while PostgreSQL runs on under
// maintenance mode.
func (a *agent) resetPublished() {
	a.status.republishVersion()
	a.restarts.republish()
	a.records.republishStored()
	a.list.republish()
}

// republishVersion makes the next monitor publish the version again.
func (ns *statusReporter) republishVersion() {
	ns.state.update(func(m *nodestatusState) { m.Version = "" })
}
