package record

import (
	"context"
	"errors"
	"strings"

	"pgsqlms/internal/agent/parallel"
	"pgsqlms/internal/agent/system"
	"pgsqlms/internal/agent/timing"
	"pgsqlms/internal/crm"
	"pgsqlms/internal/election"
)

// attrStored is the private attribute in which a node publishes the version of its stored record, and its votes.
const attrStored = "stored"

// writtenBy precedes the agent's version in the attribute. After a downgrade, the older agent does not update the attribute.
const writtenBy = " agent="

// Published returns the valid attributes of all nodes.
func (rk *Keeper) Published(ctx context.Context) (map[string]election.StoredSummary, error) {
	known, _, err := rk.publishedOrReplaced(ctx)
	return known, err
}

// publishedOrReplaced is Published, and also returns the nodes whose attribute was written by another agent than they now run.
func (rk *Keeper) publishedOrReplaced(ctx context.Context) (known map[string]election.StoredSummary, replaced []string, err error) {
	texts, versions, err := rk.readAttributes(ctx)
	known = map[string]election.StoredSummary{}
	for node, text := range texts {
		if k, valid := parseAttribute(text, versions[node]); valid {
			known[node] = k
		} else if _, wellFormed := parseAttribute(text, ""); wellFormed {
			replaced = append(replaced, node)
		}
	}
	return known, replaced, err
}

// readAttributes returns, by node, the attribute stored and the version of the agent.
func (rk *Keeper) readAttributes(ctx context.Context) (texts, versions map[string]string, err error) {
	ctx, cancel := timing.ForQuery(ctx)
	defer cancel()
	var versionsErr error
	err = parallel.Both(
		func() { versions, versionsErr = rk.CRM.PrivateOfAll(ctx, crm.VersionAttribute(rk.Req.Instance)) },
		func() (err error) { texts, err = rk.CRM.PrivateOfAll(ctx, rk.Req.Attribute(attrStored)); return err })
	return texts, versions, errors.Join(err, versionsErr)
}

// storingNodes returns the nodes that are known to have stored this version of the record: the agent has published its
// own version, and has written the attribute stored itself. A node that publishes no version may have been downgraded.
//
// An earlier record is not enough. Example: n2 of two nodes is in standby mode, and its CIB lags. sync is changed from
// strict to prefer, n1 continues alone, and is lost. n2 would still read strict, and win by its own vote.
func (rk *Keeper) storingNodes(ctx context.Context, wanted election.Version) (nodes []string) {
	texts, versions, _ := rk.readAttributes(ctx) // without an answer, no node is known to store the record
	for node, version := range versions {
		summary, valid := parseAttribute(texts[node], version)
		if valid && version != "" && !summary.Version.Before(wanted) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// ownSummary returns this node's attribute, or the zero value if it has no valid one.
func (rk *Keeper) ownSummary(ctx context.Context) (election.StoredSummary, error) {
	text, _, err := rk.CRM.Private(ctx, rk.Req.Node(), rk.Req.Attribute(attrStored))
	k, _ := parseAttribute(text, rk.Program)
	return k, err
}

// parseAttribute parses the attribute of a node whose agent has the given version. An empty version matches any writer.
func parseAttribute(text, version string) (k election.StoredSummary, valid bool) {
	text, writer, _ := strings.Cut(text, writtenBy)
	if version != "" && version != writer {
		return k, false
	}
	k, err := election.ParseStoredSummary(text)
	return k, err == nil
}

// formatAttribute returns the value of this node's attribute for k.
func (rk *Keeper) formatAttribute(k election.StoredSummary) string {
	return k.String() + writtenBy + rk.Program
}

// publish sets this node's attribute.
func (rk *Keeper) publish(ctx context.Context, k election.StoredSummary) error {
	rk.State.Update(func(st *State) { st.StoredPublished = "" })
	return rk.CRM.SetPrivate(ctx, rk.Req.Node(), rk.Req.Attribute(attrStored), rk.formatAttribute(k))
}

// publishAndWait sets this node's attribute and waits until attrd has it, so that later answers of other nodes come after it.
func (rk *Keeper) publishAndWait(ctx context.Context, k election.StoredSummary) error {
	if err := rk.publish(ctx, k); err != nil {
		return err
	}
	return rk.Peers.AwaitAttribute(ctx, rk.Req.Node(), rk.Req.Attribute(attrStored), rk.formatAttribute(k))
}

// PublishStored updates the attribute from the record file, and returns its new value. It never makes the node unbroken.
//
// lost means that the attribute was missing although an earlier action had published it. A restart of attrd loses all attributes of its
// node, and this can tell up to a minute before the version is read back.
func (rk *Keeper) PublishStored(ctx context.Context) (k election.StoredSummary, lost bool, err error) {
	published, err := rk.ownSummary(ctx)
	before, _ := parseAttribute(rk.State.Get().StoredPublished, "")
	lost = err == nil && published.Version.Serial == 0 && before.Version.Serial != 0
	k = rk.Stored().StoredSummary(published.RecordIsCurrent)
	if err == nil && k.String() != published.String() {
		err = rk.publishAndWait(ctx, k)
	}
	return k, lost, err
}

// PublishAsPrimary publishes the version of the primary's record. The caller has brought the record up to date.
func (rk *Keeper) PublishAsPrimary(ctx context.Context, record election.Record) error {
	if !record.Synchronous() {
		return nil
	}
	s, err := rk.storeOrWarn(ctx, election.Stored.Confirmed)
	k, st := s.StoredSummary(true), rk.State.Get()
	k.Version = record.Version()
	if err != nil || st.StoredPublished == rk.formatAttribute(k) && system.Within(rk.Host, st.StoredPublishedAt, timing.VerifyInterval) {
		return err
	}
	if err := rk.publishAndWait(ctx, k); err != nil {
		return err
	}
	rk.State.Update(func(st *State) { st.StoredPublished, st.StoredPublishedAt = rk.formatAttribute(k), rk.Host.Now() })
	return nil
}
