package record

import (
	"context"

	"pgsqlms/internal/agent/attribute"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// Published returns the valid attributes of all nodes.
func (rc *Recorder) Published(ctx context.Context) (map[string]election.StoredSummary, error) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	texts, err := rc.CRM.PrivateOfAll(ctx, crm.StoredAttribute(rc.Req.Instance))
	known := election.ParsePublishedSummaries(texts)
	if own, beforeUpgrade := rc.parseOwn(texts[rc.Req.Node()]); beforeUpgrade {
		known[rc.Req.Node()] = own
	}
	return known, err
}

// storingNodes returns the nodes that are known to have stored this version of the record.
//
// An earlier record is not enough. Example: n2 of two nodes is in standby mode, and its CIB lags. sync is changed from
// strict to prefer, n1 continues alone, and is lost. n2 would still read strict, and win by its own vote.
func (rc *Recorder) storingNodes(ctx context.Context, wanted election.Version) (nodes []string) {
	summaries, _ := rc.Published(ctx) // without an answer, no node is known to store the record
	for node, summary := range summaries {
		if !summary.Version.Before(wanted) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// ownAttribute is what this node has published. See parseOwn.
type ownAttribute struct {
	election.StoredSummary
	beforeUpgrade bool
}

// needsWrite reports whether the attribute must be written in order to say wanted.
func (a ownAttribute) needsWrite(wanted election.StoredSummary) bool {
	return wanted.String() != a.String() || a.beforeUpgrade
}

// ownSummary returns this node's attribute, or the zero value if it has no valid one.
func (rc *Recorder) ownSummary(ctx context.Context) (ownAttribute, error) {
	text, _, err := rc.CRM.Private(ctx, rc.Req.Node(), crm.StoredAttribute(rc.Req.Instance))
	summary, beforeUpgrade := rc.parseOwn(text)
	return ownAttribute{summary, beforeUpgrade}, err
}

// parseOwn parses this node's attribute. beforeUpgrade means that it names another version than this program's. It must
// then be written anew, and its claim of a current record no longer holds: see docs/dev/upgrade.md.
func (rc *Recorder) parseOwn(text string) (_ election.StoredSummary, beforeUpgrade bool) {
	summary, invalid := election.ParseStoredSummary(text)
	beforeUpgrade = invalid == nil && text != summary.Published(rc.Program)
	summary.RecordIsCurrent = summary.RecordIsCurrent && !beforeUpgrade
	return summary, beforeUpgrade
}

// publish sets this node's attribute, after the version that it names.
func (rc *Recorder) publish(ctx context.Context, summary election.StoredSummary) error {
	if err := rc.Attributes.Publish(ctx, attribute.Version, rc.Program); err != nil {
		return err
	}
	// Forget the cached value first: after a failure it is not known which value attrd has.
	rc.State.Update(func(st *State) { st.StoredPublished = "" })
	return rc.CRM.SetPrivate(ctx, rc.Req.Node(), crm.StoredAttribute(rc.Req.Instance), summary.Published(rc.Program))
}

// publishAndWait sets this node's attribute and waits until attrd has it, so that whatever this node reads next is
// later than the write. CheckWithPrimary has the order of events that needs this.
func (rc *Recorder) publishAndWait(ctx context.Context, summary election.StoredSummary) error {
	if err := rc.publish(ctx, summary); err != nil {
		return err
	}
	name := crm.StoredAttribute(rc.Req.Instance)
	return rc.Peers.AwaitAttribute(ctx, rc.Req.Node(), name, summary.Published(rc.Program))
}

// PublishStored updates the attribute from the record file, and returns its new value. It keeps the claim that the
// node's record is current, but never adds it: that takes the primary's word.
//
// lost means that the attribute was missing although an earlier action had published it. A restart of attrd loses all
// attributes of its node, and lost shows that up to a minute before the attribute "version" is read back.
func (rc *Recorder) PublishStored(ctx context.Context) (summary election.StoredSummary, lost bool, err error) {
	published, err := rc.ownSummary(ctx)
	before, _ := election.ParseStoredSummary(rc.State.Get().StoredPublished)
	lost = err == nil && published.Version.Serial == 0 && before.Version.Serial != 0
	summary = rc.Stored().StoredSummary(published.RecordIsCurrent)
	if err == nil && published.needsWrite(summary) {
		err = rc.publishAndWait(ctx, summary)
	}
	return summary, lost, err
}

// PublishAsPrimary publishes the version of the primary's record. The caller has brought the record up to date.
func (rc *Recorder) PublishAsPrimary(ctx context.Context, record election.Record) error {
	if !record.Synchronous() {
		return nil
	}
	stored, err := rc.storeOrWarn(ctx, election.Stored.Vouched)
	if err != nil {
		return err
	}
	summary, st := stored.StoredSummary(true), rc.State.Get()

	// The version is that of record, even if the disk has an earlier one. Example: n1 proposes with revision 2 to
	// continue alone, and has stored only revision 1 (see Write). If n1 published revision 1, it would vouch for a
	// standby that knows nothing of the proposal.
	summary.Version = record.Version()
	isUnchanged := st.StoredPublished == summary.Published(rc.Program)
	if isUnchanged && system.Within(rc.Host, st.StoredPublishedAt, timing.VerifyInterval) {
		return nil
	}
	if err := rc.publishAndWait(ctx, summary); err != nil {
		return err
	}
	rc.State.Update(func(st *State) {
		st.StoredPublished, st.StoredPublishedAt = summary.Published(rc.Program), rc.Host.Now()
	})
	return nil
}
