package nodestatus

import (
	"context"

	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
)

// PublishVersion writes this program's version into a private attribute, which causes no transition. `pgsqlms check` compares the
// nodes' versions. It is written once after Pacemaker's start and after an upgrade, by a recurring monitor, as nothing waits for
// that.
func (r *Reporter) PublishVersion(ctx context.Context) {
	if r.req.Recurring() && r.state.Get().PublishedVersion != r.version {
		r.publishVersion(ctx)
	}
}

// PublishVersionAgain is PublishVersion for a probe or a stop, which no monitor may follow. A restart of attrd may have lost the attribute.
func (r *Reporter) PublishVersionAgain(ctx context.Context) {
	if r.req.Node() != "" {
		r.publishVersion(ctx)
	}
}

func (r *Reporter) publishVersion(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	self, err := r.req.NodeName(ctx)
	if err == nil {
		err = r.crm.SetPrivate(ctx, self, crm.VersionAttribute(r.req.Instance), r.version)
	}
	if err != nil {
		r.log.Debugf("the other nodes could not be told that this is version %s: %v", r.version, err)
		return // the next monitor tries again
	}
	r.state.Update(func(m *State) { m.PublishedVersion, m.VersionCheckedAt = r.version, r.host.Now() })
}

// VersionLost reads the published version back once in timing.VerifyInterval, and reports whether it is missing. attrd has then been
// restarted, and has lost all attributes of this node.
func (r *Reporter) VersionLost(ctx context.Context) bool {
	if m := r.state.Get(); !r.req.Recurring() || m.PublishedVersion == "" || system.Within(r.host, m.VersionCheckedAt, timing.VerifyInterval) {
		return false
	}
	r.state.Update(func(m *State) { m.VersionCheckedAt = r.host.Now() })
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	_, found, err := r.crm.Private(ctx, r.req.Node(), crm.VersionAttribute(r.req.Instance))
	return err == nil && !found
}

// RepublishVersion makes the next monitor publish the version again.
func (r *Reporter) RepublishVersion() {
	r.state.Update(func(m *State) { m.PublishedVersion = "" })
}
