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
	if r.Req.Recurring() && r.State.Get().PublishedVersion != r.Version {
		r.publishVersion(ctx)
	}
}

// PublishVersionAgain is PublishVersion for a probe or a stop, which no monitor may follow. A restart of attrd may have lost the attribute.
func (r *Reporter) PublishVersionAgain(ctx context.Context) {
	if r.Req.Node() != "" {
		r.publishVersion(ctx)
	}
}

func (r *Reporter) publishVersion(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, timing.AttrdTimeout)
	defer cancel()
	self, err := r.Req.NodeName(ctx)
	if err == nil {
		err = r.CRM.SetPrivate(ctx, self, crm.VersionAttribute(r.Req.Instance), r.Version)
	}
	if err != nil {
		r.Log.Debugf("the other nodes could not be told that this is version %s: %v", r.Version, err)
		return // the next monitor tries again
	}
	r.State.Update(func(m *State) { m.PublishedVersion, m.VersionCheckedAt = r.Version, r.Host.Now() })
}

// VersionLost reads the published version back once in timing.VerifyInterval, and reports whether it is missing. attrd has then been
// restarted, and has lost all attributes of this node.
func (r *Reporter) VersionLost(ctx context.Context) bool {
	if m := r.State.Get(); !r.Req.Recurring() || m.PublishedVersion == "" || system.Within(r.Host, m.VersionCheckedAt, timing.VerifyInterval) {
		return false
	}
	r.State.Update(func(m *State) { m.VersionCheckedAt = r.Host.Now() })
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	_, found, err := r.CRM.Private(ctx, r.Req.Node(), crm.VersionAttribute(r.Req.Instance))
	return err == nil && !found
}

// RepublishVersion makes the next monitor publish the version again.
func (r *Reporter) RepublishVersion() {
	r.State.Update(func(m *State) { m.PublishedVersion = "" })
}
