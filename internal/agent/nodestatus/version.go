package nodestatus

import (
	"context"

	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
)

// PublishVersion tells the other nodes which version of this program runs here, once after
// Pacemaker's start and after an upgrade: `pgsqlms check` on any of them compares. The attribute is
// private, so that no transition comes of it. It is the monitors' business, as nothing waits
// for those, and they remember what was told.
func (ns *Reporter) PublishVersion(ctx context.Context) {
	if !ns.req.Recurring() || ns.state.Get().PublishedVersion == ns.program {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	self, err := ns.req.NodeName(ctx)
	if err == nil {
		err = ns.crm.SetPrivate(ctx, self, crm.VersionAttribute(ns.req.Instance), ns.program)
	}
	if err != nil {
		ns.log.Debugf("the other nodes could not be told that this is version %s: %v", ns.program, err)
		return // the next monitor does
	}
	ns.state.Update(func(m *State) { m.PublishedVersion = ns.program })
}

// RepublishVersion makes the next monitor publish the version again.
func (ns *Reporter) RepublishVersion() {
	ns.state.Update(func(m *State) { m.PublishedVersion = "" })
}
