package nodestatus

import (
	"context"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
)

// PublishVersion writes this program's version into a private attribute, which causes no transition. `pgsqlms check`
// compares the nodes' versions. It is written once after Pacemaker's start and after an upgrade, by a recurring
// monitor, or before the attribute stored.
func (r *Reporter) PublishVersion(ctx context.Context) {
	if r.Req.Recurring() {
		r.logUnpublished(r.Attributes.Publish(ctx, attribute.Version, r.Version))
	}
}

// PublishVersionAgain is PublishVersion for a probe or a stop, which no monitor may follow. A restart of attrd may have
// lost the attribute.
func (r *Reporter) PublishVersionAgain(ctx context.Context) {
	if r.Req.Node() != "" {
		r.logUnpublished(r.Attributes.Write(ctx, attribute.Version, r.Version))
	}
}

func (r *Reporter) logUnpublished(err error) {
	if err != nil { // the next monitor tries again
		r.Log.Debugf("the other nodes could not be told that this is version %s: %v", r.Version, err)
	}
}

// VersionLost reads the published version back once in timing.VerifyInterval, and reports whether it is missing. attrd
// has then been restarted, and has lost all attributes of this node.
func (r *Reporter) VersionLost(ctx context.Context) bool {
	published, _ := r.Attributes.Last(attribute.Version)
	if !r.Req.Recurring() || published == "" || !r.Attributes.Due(attribute.Version, timing.VerifyInterval) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timing.MonitorQueryTimeout)
	defer cancel()
	_, found, err := r.CRM.Private(ctx, r.Req.Node(), crm.VersionAttribute(r.Req.Instance))
	return err == nil && !found
}
